/** The order in which shards move, with handlers that keep their data in a database. */
import { describe, expect, test } from 'vitest';
import {
  type KeyHandlerOptions,
  keyHandler,
  meshTransport,
  message,
  messageHandler,
  Node,
  on,
} from '../../src/sharding/index.ts';
import type { SimulatedNode } from '../../src/testing/index.ts';
import { sleep, timeOf } from '../api/services.ts';
import { forAll, KEYS, rooms, SHARDS } from './rooms.ts';

/**
 * Counters whose `add` takes `n` ms. They save in `close`, or without `closeMs` with each `add`.
 */
function counters({ closeMs, ...options }: KeyHandlerOptions & { closeMs?: number } = {}) {
  const database = new Map<string, number>();
  const loads: string[] = [];
  const handlerOf = (node: SimulatedNode, idleMs?: number) =>
    keyHandler(
      (key) => {
        let count = database.get(key) ?? 0;
        loads.push(key);
        const add = on(message<{ n?: number }, number>('add'), async ({ n }) => {
          if (n) await sleep(node, n);
          count += 1;
          if (closeMs === undefined) database.set(key, count);
          return count;
        });
        const close = () => closeMs && sleep(node, closeMs).then(() => database.set(key, count));
        return { handle: messageHandler(add), close };
      },
      { clock: node.clock, idleMs, ...options },
    );
  return { handlerOf, database, loads };
}

test('the next owner loads a key only after the former one has saved it', async () => {
  const { join, stop, askAll, warnings } = await rooms(counters({ closeMs: 500 }).handlerOf);
  await join('a');
  await askAll('add');
  await join('b');
  expect(await askAll('add')).toEqual(forAll(2));
  await stop('a');
  expect(await askAll('add')).toEqual(forAll(3));
  expect(warnings).toEqual([]);
});

test('a key whose `close` takes ten seconds waits for it, while the other keys of its shard wait two', async () => {
  const { sim, join, ask, askAll, warnings } = await rooms(counters({ closeMs: 10_000 }).handlerOf);
  await join('a');
  await askAll('add');
  await join('b');
  const closing = Promise.all(KEYS.map((key) => ask(key, 'add', 0, 12_000)));
  const others = Promise.all(KEYS.map((key) => ask(`new ${key}`, 'add')));
  expect(await timeOf(sim, others)).toBeCloseTo(1_900, -2);
  expect(await sim.settle(closing)).toEqual(forAll(2));
  expect(warnings).toEqual([
    expect.stringMatching(/^CHARTMESH_MOVE_TIMEOUT: a@.* has not released/),
  ]);
});

test('a key waits for its `close` also if its shard moves again meanwhile', async () => {
  const { sim, join, stop, ask, askAll } = await rooms(counters({ closeMs: 20_000 }).handlerOf);
  await join('a');
  await askAll('add');
  await join('b');
  await sim.advance(6_000);
  await join('c');
  await stop('b');
  const replies = Promise.all(KEYS.map((key) => ask(key, 'add', 0, 25_000)));
  expect(await sim.settle(replies)).toEqual(forAll(2));
});

test.for([
  { end: 'hangs', seconds: 30 },
  { end: 'is ended by a crash', seconds: 4 },
])('a key whose `close` $end is served again after $seconds s', async ({ seconds }) => {
  const { sim, join, ask, askAll } = await rooms(counters({ closeMs: 600_000 }).handlerOf);
  await join('a');
  await askAll('add');
  await join('b');
  if (seconds === 4) sim.clock.setTimeout(() => sim.kill('a'), 4_000);
  await sim.advance(3_000);
  const replies = Promise.all(KEYS.map((key) => ask(key, 'add', 0, 40_000)));
  expect(3 + (await timeOf(sim, replies)) / 1_000).toBeCloseTo(seconds, 0);
});

describe('a graceful stop of a node', () => {
  test('sends the queued requests of serial keys to the next owner, in order', async () => {
    const { handlerOf } = counters({ serial: true, closeMs: 10 });
    const { sim, join, stop, ask } = await rooms(handlerOf, {}, { maxConcurrentHandlers: 3 });
    await join('a');
    await join('b');
    const rounds = () => Promise.all(KEYS.map((key) => ask(key, 'add', 50)));
    const first = KEYS.map((key) => Promise.all([1, 2, 3].map(() => ask(key, 'add', 50))));
    const second = rounds();
    await sim.advance(20);
    await stop('a');
    expect(await sim.settle(rounds())).toEqual(forAll(5));
    expect(await Promise.all(first)).toEqual(forAll([1, 2, 3]));
    expect(await second).toEqual(forAll(4));
  });

  test('ends 1.5 s after `leaveTimeoutMs` despite a stuck handler, closes the other handlers, and counts the stuck one in a warning', async () => {
    const { handlerOf, database } = counters({ closeMs: 100 });
    const { sim, join, ask, askAll, warnings } = await rooms(handlerOf, {
      config: { leaveTimeoutMs: 2_000 },
    });
    await join('a');
    await askAll('add');
    void ask('k0', 'add', 60_000);
    await sim.advance(20);
    expect(await timeOf(sim, sim.node('a').cluster.stop())).toBeCloseTo(3_500, -2);
    expect(database.size).toBe(11);
    expect(warnings).toEqual([
      expect.stringContaining('keyed requests: 1, shards and singletons: 1'),
    ]);
  });

  test('waits for the answers to requests that the node itself has sent', async () => {
    const { sim, join, stop, ask } = await rooms(counters().handlerOf);
    await join('a');
    const asked = ask('k0', 'add', 1_000);
    await stop('gate');
    expect(await sim.settle(asked)).toBe(1);
  });

  test('keeps serving requests until the `terminate` of its actors has ended, if it is the last node, and leaves no timer', async () => {
    const { handlerOf, database } = counters({ closeMs: 10 });
    const { sim, join, ask, clientOn } = await rooms(handlerOf);
    const { node } = await join('a');
    const [own, { cluster }] = [clientOn('a'), sim.node('a')];
    const terminate = () => own.key('k0').request(message('add'), { n: 300 });
    cluster.actors.behaviors.register('last', {
      init: () => 0,
      handleCall: () => [0, 0] as const,
      handleCast: () => 0,
      terminate,
    });
    await sim.settle(cluster.actors.spawn('last'));
    const stopped = cluster.stop();
    await sim.advance(100);
    expect(await sim.settle(ask('k1', 'add'))).toBe(1);
    expect(node.status).toBe('running');
    await sim.settle(Promise.all([stopped, node.run()]));
    expect(Object.fromEntries(database)).toEqual({ k0: 1, k1: 1 });
    await sim.advance(10);
    expect(sim.node('a').timerCount).toBe(0);
  });

  test('with fixed shards finishes the running requests, and waits for the `close` of their handlers', async () => {
    const { handlerOf, database } = counters({ closeMs: 100 });
    const { sim, start, stop, ask } = await rooms(handlerOf);
    await start('a');
    const { cluster, clock } = sim.node('a');
    const shards = [...Array(SHARDS).keys()];
    const node = new Node({
      transport: meshTransport(cluster),
      shards,
      handler: handlerOf(sim.node('a')),
      clock,
    });
    void node.run();
    await sim.settle(node.started);
    const asked = ask('k0', 'add', 500);
    await sim.advance(50);
    await stop('a');
    expect([await asked, database.get('k0')]).toEqual([1, 1]);
  });
});

test('a request whose shard gets no new owner in time fails as not delivered, and never runs later', async () => {
  const { handlerOf, database } = counters();
  const { sim, join, ask, askAll, client } = await rooms(handlerOf);
  await join('a');
  await join('b');
  const owners = await sim.settle(Promise.all(KEYS.map((key) => client.key(key).getNodeInfo())));
  const key = KEYS[owners.findIndex(({ nodeId }) => nodeId.startsWith('a@'))] ?? '';
  sim.freeze('b');
  sim.kill('a');
  await sim.advance(50);
  const [brief, patient] = [ask(key, 'add', 0, 300), ask(key, 'add')];
  expect([await timeOf(sim, brief), await timeOf(sim, patient)]).toEqual([
    300,
    expect.closeTo(1_650, -2),
  ]);
  expect([await brief, await patient]).toEqual(Array(2).fill('NO_SHARD_SUBSCRIBER, no'));
  sim.thaw();
  await sim.advance(100);
  expect(database.size).toBe(0);
  expect(await askAll('add')).toEqual(forAll(1));
});

describe('a node that returns from a partition', () => {
  async function split(idleMsOfOthers?: number) {
    const { handlerOf, loads } = counters();
    const site = await rooms((node) =>
      handlerOf(node, node.name === 'a' ? undefined : idleMsOfOthers),
    );
    const { sim, join, askAll } = site;
    await join('a');
    await join('b');
    await askAll('add');
    sim.cut('a', ['gate', 'b', 'c']);
    await sim.advance(30_000);
    async function heal() {
      sim.heal();
      await sim.waitForConvergence();
      await sim.advance(100);
    }
    return { ...site, loads, heal };
  }

  test('discards its stale handlers for keys that another node has served meanwhile', async () => {
    const { askAll, heal } = await split();
    await askAll('add');
    await heal();
    expect(await askAll('add')).toEqual(forAll(3));
  });

  test('discards its stale handlers even if the other node has since closed its idle handlers for those keys', async () => {
    const { sim, askAll, heal } = await split(1_000);
    await askAll('add');
    await sim.advance(2_000);
    await heal();
    expect(await askAll('add')).toEqual(forAll(3));
  });

  test('discards its stale handlers even if the node that served those keys has since been replaced', async () => {
    const { join, stop, askAll, heal } = await split();
    await askAll('add');
    await join('c');
    await stop('b');
    await heal();
    expect(await askAll('add')).toEqual(forAll(3));
  });

  test('keeps its handlers for keys that no other node has served', async () => {
    const { askAll, heal, loads } = await split();
    await heal();
    expect(await askAll('add')).toEqual(forAll(2));
    expect(loads).toHaveLength(12);
  });
});

test('a slow `close` on the former owner neither fails a request of another key with a short timeout, nor resets its handler', async () => {
  const { sim, join, ask, askAll } = await rooms(counters({ closeMs: 3_000 }).handlerOf);
  const { node } = await join('a');
  await askAll('add');
  void node.stop();
  await join('b');
  const addToOthers = () =>
    sim.settle(Promise.all(KEYS.map((key) => ask(`new ${key}`, 'add', 0, 1_000))));
  expect(await addToOthers()).toEqual(forAll(1));
  await sim.advance(3_000);
  expect(await addToOthers()).toEqual(forAll(2));
});

test('a slow request does not delay the close of the other keys of its shard', async () => {
  const { handlerOf, database } = counters({ closeMs: 600 });
  const { sim, join, ask, askAll } = await rooms(handlerOf);
  const { node } = await join('a');
  await askAll('add');
  for (const key of KEYS) void ask(`slow ${key}`, 'add', 3_000);
  await sim.advance(50);
  void node.stop();
  await sim.advance(700);
  expect(KEYS.map((key) => database.get(key))).toEqual(forAll(1));
});

test('nodes that stop at the same time still answer the requests that their actors send from `terminate`', async () => {
  const { sim, join, clientOn } = await rooms(counters().handlerOf);
  const replies: unknown[] = [];
  for (const name of ['a', 'b']) {
    await join(name);
    const [node, client] = [sim.node(name), clientOn(name)];
    const add = (key: string) => client.key(name + key).request(message('add'), {});
    node.cluster.actors.behaviors.register('flusher', {
      init: () => 0,
      handleCall: () => [0, 0],
      handleCast: () => 0,
      terminate: async () => {
        await sleep(node, 20);
        replies.push(await Promise.all(KEYS.map(add)));
      },
    });
    await sim.settle(node.cluster.actors.spawn('flusher'));
  }
  await sim.settle(Promise.all(['a', 'b'].map((name) => sim.node(name).cluster.stop())));
  expect(replies).toEqual([forAll(1), forAll(1)]);
});
