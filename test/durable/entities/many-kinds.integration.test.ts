/** Deploys of nodes with many kinds, in virtual time, with a round trip of 2 ms to the store. */
import { expect, onTestFinished, test } from 'vitest';
import { type AnyStateMachine, createMachine } from 'xstate';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { pause } from '../../../src/support/timers.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { keysUpTo, repeated, startJobs } from './jobs.ts';

const machine = createMachine({ on: { ping: {} } });

async function startKinds(
  count: number,
  {
    nodes = 2,
    links = 'tcp' as 'tcp' | 'store',
    handOverMs = 10_000,
    logic = machine as AnyStateMachine,
  } = {},
) {
  const kinds = keysUpTo(count).map((name) =>
    defineKind({ name, machine: logic, input: () => undefined, handOverMs }),
  );
  const serve = (node: string) => kinds.map((kind) => entities(sim.node(node).cluster, kind));
  const served = new Map<string, ReturnType<typeof serve>>();
  const sim = createSimulation({
    nodes,
    config: { links, clusterSecret: 'the secret of a test of many kinds' },
    store: { latencyMs: { min: 1, max: 1 } },
    onStart: ({ name }): void => void served.set(name, serve(name)),
  });
  onTestFinished(() => sim.dispose());
  /** The number of shards in each statement of a hand-over. */
  const batches: number[] = [];
  const store = { giveMs: 0, feedLags: 0, searches: 0, given: [] as number[] };
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) => {
    const session = await open(...args);
    const give = session.give.bind(session);
    const feedLag = session.feedLag.bind(session);
    const find = session.find.bind(session);
    session.find = (search) => {
      store.searches += 1;
      return find(search);
    };
    session.feedLag = () => {
      store.feedLags += 1;
      return feedLag();
    };
    session.give = async (to, shards) => {
      if (store.giveMs > 0) await pause(args[1], store.giveMs);
      store.given.push(...shards.map(({ shard }) => shard));
      batches.push(shards.length);
      return give(to, shards);
    };
    return session;
  };
  sim.start();
  await sim.advance(5_000);
  batches.length = 0;
  store.given.length = 0;
  const stop = (node: string) => sim.settle(sim.node(node).cluster.stop());
  return { sim, served, batches, store, stop };
}

test.for([1, 6])('a stop hands over %i kinds in 32 statements', async (count) => {
  const { batches, stop } = await startKinds(count);
  await stop('n2');
  expect(batches).toEqual(new Array(32).fill(4 * count));
});

test('a hand-over that is short of time moves at most 1,024 shards at once', async () => {
  const { batches, stop } = await startKinds(10, { handOverMs: 100 });
  await stop('n2');
  expect(batches).toEqual([1_024, 256]);
});

test('a stop hands over 100 kinds in time if each statement takes half a second', async () => {
  const { sim, store, stop } = await startKinds(100);
  store.giveMs = 500;
  const from = sim.clock.now();
  await stop('n2');
  expect(store.given).toHaveLength(12_800);
  expect(sim.clock.now() - from).toBeLessThan(8_000);
}, 120_000);

test('when a node joins, kinds with a backlog under a `perNode` limit are handed over together in few statements', async () => {
  const options = { limit: limit('cpu', { perNode: 1 }), timeoutMs: 600_000 };
  const logic = sequence()
    .step('run', () => new Promise(() => {}), options)
    .done();
  const { sim, served, batches, store, stop } = await startKinds(10, { nodes: 3, logic });
  await stop('n3');
  const calls = (served.get('n1') ?? []).flatMap((jobs) =>
    keysUpTo(20).map((key) => jobs.create(key, {})),
  );
  await sim.settle(Promise.all(calls));
  await sim.advance(2_000);
  batches.length = 0;
  store.given.length = 0;
  store.giveMs = 100;
  sim.kill('n3');
  sim.start('n3');
  await sim.advance(5_000);
  expect(store.given.length).toBeGreaterThanOrEqual(850);
  expect(batches.length).toBeLessThan(20);
});

test('shards with loaded entities move first', async () => {
  const { sim, served, store, stop } = await startKinds(1);
  const keys = keysUpTo(30);
  await sim.settle(
    Promise.all(keys.map((key) => served.get('n1')?.[0]?.get(key).ask({ type: 'ping' }))),
  );
  await stop('n2');
  const loaded = keys.map((key) => shardOf(key));
  expect(store.given.map((shard) => (loaded.includes(shard) ? 'L' : '-')).join('')).toMatch(
    /^L{8,}-+$/,
  );
});

test('counting the entities of all kinds queries the lag of feeds only once', async () => {
  const { sim, store } = await startKinds(5, { nodes: 1 });
  await sim.settle(new InventoryReader(sim.node('n1').cluster).counts());
  expect(store.feedLags).toBe(1);
});

test('counting the entities of all kinds, as `ls` and `doctor` do, does not search their queues', async () => {
  const logic = sequence()
    .sleep('due', 60_000)
    .step('send', async () => {})
    .done();
  const { sim, served, store } = await startKinds(1, { nodes: 1, logic });
  await sim.settle(served.get('n1')?.[0]?.create('a', {}));
  store.searches = 0;
  const reader = new InventoryReader(sim.node('n1').cluster);
  const { machines } = await sim.settle(reader.counts());
  const jobs = machines.find((each) => each.machine.startsWith('entity:'));
  expect([jobs?.total, store.searches]).toEqual([1, 0]);
  const stored = await sim.settle(jobs && reader.stored(jobs));
  expect([stored?.queue?.delayed.count, store.searches]).toEqual([1, 4]);
});

test('steps keep starting while a node that has joined warms up', async () => {
  const { sim, jobs, attempts } = await startJobs(() => {}, { nodes: 2, running: ['n1'] });
  sim.start('n2');
  const createdAt = new Map<string, number>();
  for (const key of keysUpTo(60)) {
    createdAt.set(key, sim.clock.now());
    void jobs().create(key, key);
    await sim.advance(20);
  }
  await sim.advance(1_000);
  expect([attempts.length, repeated(attempts)]).toEqual([60, []]);
  expect(new Set(attempts.map(({ node }) => node))).toEqual(new Set(['n1', 'n2']));
  const waits = attempts.map(({ at, input }) => at - Number(createdAt.get(input)));
  expect(Math.max(...waits)).toBeLessThan(50);
});

test.for([
  ['tcp', 15],
  ['store', 30],
] as const)(
  'in a rolling restart with %s links, the p99 of asks is below %i virtual ms',
  async ([links, limitMs]) => {
    const { sim, served, stop } = await startKinds(1, { nodes: 5, links });
    const waits: Promise<number>[] = [];
    const timed = async (key: string) => {
      const from = sim.clock.now();
      await served.get('n1')?.[0]?.get(key).ask({ type: 'ping' });
      return sim.clock.now() - from;
    };
    const ask = () => {
      waits.push(timed(`k${waits.length % 100}`));
      timer = sim.clock.setTimeout(ask, 10);
    };
    let timer = sim.clock.setTimeout(ask, 0);
    for (const node of ['n2', 'n3', 'n4', 'n5']) {
      await stop(node);
      sim.kill(node);
      sim.start(node);
      await sim.advance(2_000);
    }
    sim.clock.clearTimeout(timer);
    const sorted = (await sim.settle(Promise.all(waits))).sort((a, b) => a - b);
    expect(sorted[0]).toBeGreaterThan(0);
    expect(sorted[Math.floor(0.99 * sorted.length)]).toBeLessThan(limitMs);
  },
);
