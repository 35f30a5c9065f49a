/**
 * A deploy adds an event to a machine without raising its version, while a node of 0.4.0 serves the
 * kind too.
 */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

async function program({ cluster, durable, xstate }: AppScene, knowsHold = false) {
  const machine = xstate.createMachine({ on: { look: {}, ...(knowsHold && { hold: {} }) } });
  const orders = durable.entities(
    cluster,
    durable.defineKind({ name: 'orders', machine, input: () => undefined }),
  );
  await orders.started;
  return {
    ask: (key: string, type: string) =>
      orders
        .get(key)
        .ask({ type }, { timeoutMs: 30_000 })
        .then(
          () => 'taken',
          ({ reason }) => reason,
        ),
  };
}

describeRelease('0.4.0', 'a deploy that adds an event, in a cluster with release', () => {
  describeStores((openCluster) => {
    test('of two nodes whose machine lacks the event, only the one of today’s build gives up its shards, and no shard moves back and forth', async () => {
      const site = await openCluster();
      const released = await site.startApp('0.4.0', 'a', program);
      const old = await site.startApp('today', 'b', program);
      const next = await site.startApp('today', 'c', program, { input: true });
      const keyOn = await site.keysOf('orders', [released, old, next]);
      const hold = (key: string) => released.call(({ ask }, each) => ask(each, 'hold'), key);
      const shards = () =>
        site.query(
          'select name, epoch from chartmesh_shard join chartmesh_life using (cluster, life)',
        );
      const epochs = async () =>
        (await shards()).reduce((sum, { epoch }) => sum + Number(epoch), 0);
      const before = await epochs();

      expect(await hold(keyOn(old))).toBe('taken');
      await expect
        .poll(async () => (await shards()).some(({ name }) => name === old.id))
        .toBe(false);
      expect(await hold(keyOn(released))).toBe('no_transition');
      expect((await epochs()) - before).toBeLessThan(100);

      await stop(next);
      await site.keysOf('orders', [released, old]);
    });
  });
});
