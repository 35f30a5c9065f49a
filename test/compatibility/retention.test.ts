/**
 * Nodes of 0.2.0 do not announce their retention periods. They delete entities by the deadlines
 * that today's nodes store.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import { describeStores, type MixedCluster, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.2.0';
/** On a busy host, a shorter lease could expire while the old node still runs. */
const config = { leaseMs: 600_000 };
/** Longer than a node takes to begin its sweep. */
const SWEEP_MS = 12_000;

async function program({ cluster, durable, xstate }: AppScene, forgetAfterMs?: number) {
  const machine = xstate.createMachine({
    context: { customer: 'ann' },
    initial: 'open',
    states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  });
  const kind = durable.defineKind({
    name: 'orders',
    machine,
    forgetAfterMs,
    history: { keepMs: 86_400_000 },
    index: { customer: ({ context }) => context.customer },
  });
  const orders = durable.entities(cluster, kind);
  await orders.started;
  return { orders };
}

function close({ call }: App<ReturnType<typeof program>>, ...keys: string[]) {
  return call(async ({ orders }, ids) => {
    const options = { timeoutMs: 30_000 };
    for (const id of ids) {
      await (await orders.create(id, undefined, options)).ask({ type: 'close' }, options);
    }
  }, keys);
}

const keysIn = async (site: MixedCluster) => (await site.list('orders')).map(({ key }) => key);

describeRelease(OLD, '`forgetAfterMs`, in a cluster with release', () => {
  describeStores((openCluster) => {
    test('entities that finished before `forgetAfterMs` was set are deleted only once no old node serves the kind', {
      timeout: 120_000,
    }, async () => {
      const site = await openCluster();
      const first = await site.startApp(OLD, 'a', program, { config });
      const ancient = Array.from({ length: 20 }, (_, n) => `ancient-${n}`).sort();
      await close(first, ...ancient);
      await stop(first);

      const old = await site.startApp(OLD, 'b', program, { config, input: 1_000 });
      const today = await site.startApp('today', 'c', program, { config, input: 1_000 });
      const keyOn = await site.keysOf('orders', [old, today]);
      await close(today, keyOn(old), keyOn(today));
      await sleep(SWEEP_MS);
      // The two new entities have deadlines, which both releases honour.
      await expect.poll(() => keysIn(site)).toEqual(ancient);

      await stop(old);
      await expect.poll(() => keysIn(site)).toEqual([]);
      expect(await site.query(`select key from chartmesh_history where kind = 'orders'`)).toEqual(
        [],
      );
      expect(await site.query(`select key from chartmesh_field where field <> ''`)).toEqual([]);
    });

    test('an entity that finished on today’s build still expires after a rollback', async () => {
      const site = await openCluster();
      const today = await site.startApp('today', 'a', program, { config, input: 3_000 });
      await close(today, 'o-17');
      await today.kill();
      await site.startApp(OLD, 'a', program, { config, input: 3_000, replaces: today });
      await expect.poll(() => keysIn(site)).toEqual([]);
    });
  });
});
