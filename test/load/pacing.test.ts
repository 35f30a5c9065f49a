/** The effects of entities that wait for the thread, and the callers whose events have caused them. */
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { type BlockingCluster, blockingCluster, range } from './blocking.ts';

/** Its entry action blocks for 50 ms. */
function mailsOn({ work }: BlockingCluster, node: string) {
  const machine = createMachine({
    context: ({ input }) => ({ id: input }),
    entry: ({ context }) => void work(node, context.id),
  });
  return defineKind({ name: 'mails', machine });
}

async function oneWorker(nodes = 2) {
  const site = await blockingCluster({ nodes });
  entities(site.cluster('n2'), mailsOn(site, 'n2'));
  await site.sim.advance(15_000);
  return {
    ...site,
    mails: entities<ReturnType<typeof mailsOn>>(site.cluster('n1'), { name: 'mails' }),
  };
}

test('a creation is confirmed only after its actions have run', async () => {
  const { sim, mails, ids } = await oneWorker();
  const made = range(40).map((id) => mails.create(`m-${id}`, id).then(() => ids().includes(id)));
  expect(await sim.settle(Promise.all(made))).toEqual(Array(40).fill(true));
});

test('an import that keeps 20 creations open starts each step long before its deadline', async () => {
  const { sim, cluster, work } = await blockingCluster();
  const charge = step(async () => void work('n2', 'charge'));
  const machine = setup({ actors: { charge } }).createMachine({
    initial: 'charging',
    states: {
      charging: {
        invoke: { id: 'charge', src: 'charge', onDone: 'paid' },
        after: { 2000: 'expired' },
      },
      paid: {},
      expired: { entry: () => void work('n2', 'expired', 0) },
    },
  });
  const kind = defineKind({ name: 'orders', machine });
  const served = entities(cluster('n2'), kind);
  await sim.advance(15_000);
  const orders = entities<typeof kind>(cluster('n1'), { name: 'orders' });
  const lanes = range(20).map(async (lane) => {
    for (const at of range(20)) await orders.create(`o-${lane}-${at}`);
  });
  await sim.settle(Promise.all(lanes));
  await sim.advance(20_000);
  expect(await sim.settle(served.count({ in: 'paid' }))).toBe(400);
});

test('the stop of the last worker runs the actions that wait for the thread, even beyond its limit', async () => {
  const { sim, mails, ids, cluster } = await oneWorker();
  // A short timeout lets the creations be confirmed long before their actions have run.
  await sim.settle(
    Promise.all(range(240).map((id) => mails.create(`m-${id}`, id, { timeoutMs: 1_500 }))),
  );
  expect(ids().length).toBeLessThan(60);
  await sim.settle(cluster('n2').stop());
  expect(ids()).toHaveLength(240);
});

test('a worker that joins repeats no action of one that has a backlog', async () => {
  const site = await oneWorker(3);
  for (const id of range(150)) site.mails.create(`m-${id}`, id).catch(() => {});
  await site.sim.advance(600);
  entities(site.cluster('n3'), mailsOn(site, 'n3'));
  await site.sim.advance(60_000);
  expect(site.ids().toSorted((a, b) => Number(a) - Number(b))).toEqual(range(150));
});
