/** A sort that is added to a kind together with the upgrade. */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeUpgrades } from './release.ts';

async function program({ cluster, durable, xstate, newStore }: AppScene, isSorted = false) {
  const machine = xstate.createMachine({
    types: {} as { context: { total: number }; input: number },
    context: ({ input }) => ({ total: input }),
  });
  const sort = { total: { by: ({ context }: { context: { total: number } }) => context.total } };
  const kind = durable.defineKind({ name: 'orders', machine, ...(isSorted && { sort }) });
  const orders = durable.entities(cluster, kind);
  await orders.started;
  return { orders, migrate: async () => durable.migrateAll(kind, { store: await newStore() }) };
}

describeUpgrades('a new sort', '0.1.0-c', (release) => {
  describeStores((openCluster) => {
    test('a sorted list fails with `outdated` until `migrateAll` has run, and then has all entities', async () => {
      const site = await openCluster();
      const old = await site.startApp(release, 'a', program);
      await old.call(async ({ orders }) => {
        for (const [key, total] of Object.entries({ a: 3, b: 2 })) await orders.create(key, total);
      });
      await stop(old);

      const today = await site.startApp('today', 'b', program, { input: true });
      const keys = () =>
        today.call(async ({ orders }) =>
          (await orders.list({ sort: 'total' })).map(({ key }) => key),
        );
      await expect(keys()).rejects.toMatchObject({ reason: 'outdated' });
      expect(await today.call(({ migrate }) => migrate())).toMatchObject({ migrated: 2 });
      expect(await keys()).toEqual(['b', 'a']);
    });
  });
});
