/** A graceful stop of a node whose thread has a backlog that is longer than `leaveTimeoutMs`. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities as serve } from '../../src/durable/index.ts';
import { reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { blockingCluster, countOf, outcomeOf, range } from './blocking.ts';

const PATIENT = { timeoutMs: 60_000 };

test('a stop runs 15 s of messages that it has read in slices, and then has its whole limit', async () => {
  const { actor, cluster, sim, ids, longestBlockMs, events } = await blockingCluster();
  const ref = await actor();
  for (const id of range(300)) ref.send({ type: 'act', id });
  await sim.advance(500);
  let isFinished = false;
  const work = new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 19_000));
  cluster('n2').waitUntil(work.then(() => (isFinished = true)));
  await sim.settle(cluster('n2').stop());
  expect(ids()).toEqual(range(300));
  expect(longestBlockMs()).toBeLessThanOrEqual(500);
  expect(isFinished).toBe(true);
  expect(events.filter(({ type }) => type === 'warning')).toEqual([]);
});

test('a stop does not wait for the backlog of a peer', async () => {
  const { actor, cluster, sim, ids, events } = await blockingCluster();
  const ref = await actor();
  cluster('n1').actors.behaviors.register('idle', () => {});
  await sim.settle(cluster('n1').actors.spawn('idle'));
  for (const id of range(300)) ref.send({ type: 'act', id });
  await sim.advance(500);
  await sim.settle(cluster('n1').stop());
  expect(ids().length).toBeLessThan(60);
  expect(events.filter(({ type }) => type === 'warning')).toEqual([]);
});

test('the last worker answers the 10 s of asks that wait for its entities when it stops', async () => {
  const { entities, cluster, sim } = await blockingCluster();
  const refs = await entities(200);
  const asks = refs.map((ref, id) => outcomeOf(ref.ask({ type: 'work', id }, PATIENT)));
  await sim.advance(500);
  await sim.settle(cluster('n2').stop());
  expect(countOf(await sim.settle(Promise.all(asks)), 'done')).toBe(200);
});

test('a stop lets an entity finish the 10 s of actions that it has begun, so that none runs twice', async () => {
  const { entities, cluster, sim, ids, worker, longestBlockMs } = await blockingCluster();
  const [ref] = await entities(1);
  for (const id of range(200)) ref?.send({ type: 'act', id });
  await sim.advance(1_000);
  await sim.settle(cluster('n2').stop());
  serve(cluster('n1'), defineKind({ name: 'workers', machine: worker('n1') }));
  await sim.advance(30_000);
  expect(ids()).toEqual(range(200));
  expect(longestBlockMs()).toBeLessThanOrEqual(500);
});

test.each([
  ['within its limit run in slices', 10_000, 500],
  ['beyond its limit run without a pause', 1_000, 5_000],
])(
  'messages that a node reads during its stop %s, before `terminate`',
  async (_, leaveTimeoutMs, blockMs) => {
    const site = await blockingCluster({ config: { leaveTimeoutMs } });
    const { actor, cluster, sim, work } = site;
    const terminate = () => void work('n2', 'terminate', 0);
    await actor({
      init: () => 0,
      handleCall: () => [0, 0],
      handleCast: (id: number) => work('n2', id),
      terminate,
    });
    const own = cluster('n2').actors.whereis('worker');
    for (const id of range(100)) own?.send(id);
    await sim.settle(cluster('n2').stop());
    expect(site.ids()).toEqual([...range(100), 'terminate']);
    expect(site.longestBlockMs()).toBeLessThanOrEqual(blockMs);
  },
);

test('a room moves with its state, and with the events that have waited for 15 s on its node', async () => {
  const { actor, cluster, sim, events } = await blockingCluster({ nodes: 3 });
  const machine = createMachine({
    context: { count: 0 },
    on: {
      add: {
        actions: [
          assign({ count: ({ context }) => context.count + 1 }),
          reply(({ context }) => context.count),
        ],
      },
    },
  });
  const slow = await actor();
  rooms(cluster('n3'), { name: 'tables', machine });
  const served = rooms(cluster('n2'), { name: 'tables', machine });
  await sim.advance(10_000);
  await sim.settle(Promise.all(range(10).map((key) => served.create(`t-${key}`))));
  const found = rooms<typeof machine>(cluster('n1'), { name: 'tables' });
  const add = () =>
    Promise.all(
      range(10).map((key) => outcomeOf(found.get(`t-${key}`).ask({ type: 'add' }, PATIENT))),
    );
  await sim.settle(add());
  for (const id of range(300)) slow.send({ type: 'act', id });
  const waiting = add();
  await sim.advance(500);
  const stopped = cluster('n2').stop();
  await sim.advance(1_000);
  const during = add();
  await sim.settle(stopped);
  expect(await sim.settle(waiting)).toEqual(Array(10).fill('2'));
  expect(await sim.settle(during)).toEqual(Array(10).fill('3'));
  expect(events.filter(({ type }) => type === 'warning')).toEqual([]);
});
