/**
 * A public method takes its options and its payload before it returns. Each row calls one method
 * with objects that are refilled afterwards, and no code may read the new values.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import type { LocalCluster, NodeId, Ref } from '../../src/index.ts';
import { reply, step } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { Client, meshTransport, message } from '../../src/sharding/index.ts';
import { createSimulation, createTestCluster } from '../../src/testing/index.ts';

const machine = setup({
  actors: { load: step(() => Promise.reject(new Error('no data')), { retries: 0 }) },
}).createMachine({
  context: {},
  initial: 'open',
  on: { add: { actions: reply(() => 1) }, load: '.loading', end: '.done' },
  states: {
    open: {},
    loading: { invoke: { id: 'load', src: 'load', onDone: 'open' } },
    done: { type: 'final' },
  },
});
const kind = defineKind({ name: 'lists', machine, history: { keepMs: 60_000 }, feeds: ['all'] });
const room = createMachine({
  initial: 'open',
  states: { open: { on: { add: { actions: reply(() => 1) } } } },
});

/** Replaces every field by a getter that reports its read, and returns a wrong value. */
function refill(value: unknown, path: string, lateReads: string[]): void {
  const isData = Array.isArray(value) || value?.constructor === Object;
  for (const [name, part] of isData ? Object.entries(value as object) : []) {
    refill(part, `${path}.${name}`, lateReads);
    const get = () => void lateReads.push(`${path}.${name}`);
    Object.defineProperty(value, name, { get });
  }
}

function handlesOf(cluster: LocalCluster, ref: Ref) {
  const lists = entities<typeof kind>(cluster, { name: 'lists' });
  const boards = rooms(cluster, { name: 'boards' });
  const client = new Client({ transport: meshTransport(cluster), numShards: 1 });
  const { actors } = cluster;
  return {
    cluster,
    actors,
    ref,
    group: actors.group('clerks'),
    service: actors.service('users'),
    topic: cluster.topic('news'),
    lists,
    entity: lists.get('a'),
    boards,
    room: boards.get('a'),
    client,
    scoped: client.key('a'),
  };
}

async function running() {
  const sim = createSimulation({ seed: 1, nodes: 2, store: {} });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const [here, there] = [sim.node('n1').cluster, sim.node('n2').cluster];
  const served = entities(there, kind, { store: sim.store });
  served.feed('all', () => {});
  rooms(there, { name: 'boards', machine: room });
  there.actors.behaviors.register('clerk', room);
  await sim.settle(there.actors.serve('users', { add: () => 1 }));
  await sim.settle(there.actors.singleton('clerk', { handOver: false }));
  const ref = await sim.settle(here.actors.spawn('clerk', { on: there.getLocalNodeId() }));
  const other = await sim.settle(there.actors.spawn('clerk'));
  const singleton = await sim.settle(here.actors.singleton('clerk'));
  const handles = { ...handlesOf(here, ref), singleton, other, node: there.getLocalNodeId() };
  await sim.settle(handles.group.join(ref));
  await sim.settle(handles.boards.create('a'));
  await sim.settle(served.create('a'));
  (await sim.settle(served.create('halted'))).send({ type: 'load' });
  (await sim.settle(served.create('done'))).send({ type: 'end' });
  await sim.advance(1_000);
  return { sim, handles };
}

type Handles = Awaited<ReturnType<typeof running>>['handles'];
/** The name of a method of a handle, and its arguments. */
type Row = readonly [method: `${keyof Handles}.${string}`, args: (on: Handles) => unknown[]];

const event = () => ({ type: 'add', ids: [1] });
const wait = () => ({ timeoutMs: 5_000, signal: new AbortController().signal });
const once = () => ({ ...wait(), once: 'first', by: 'ann' });
const call = () => ({ ...wait(), by: { key: 'a' }, meta: { user: { id: 1 } } });
const add = message('add');

/** The calls that may also be made while the node starts. */
const EARLY: readonly Row[] = [
  ['lists.create', () => ['b', event(), { ...wait(), by: 'ann', ifExists: 'keep' }]],
  ['lists.create', () => ['b', event(), { ...wait(), by: 'ann', wait: false }]],
  ['lists.deliver', () => ['a', event(), once()]],
  ['lists.list', () => [{ in: ['open'], limit: 5 }, wait()]],
  ['lists.count', () => [{ in: ['open'] }, wait()]],
  ['lists.deadLetters', () => [{ key: 'a' }, wait()]],
  ['lists.resend', () => [{ ids: ['0-1'] }, wait()]],
  ['lists.discard', () => [{ ids: ['0-1'] }, wait()]],
  ['lists.backfill', () => ['all', { ...wait(), restart: true }]],
  ['lists.dropFeed', () => ['old', wait()]],
  ['lists.retry', () => ['a', { ...wait(), by: 'ann', failed: true }]],
  ['lists.retry', () => ['halted', { ...wait(), event: event() }]],
  ['lists.resolve', () => ['halted', 'load', { output: [1] }, { ...wait(), by: 'ann' }]],
  ['lists.repair', () => ['halted', { ids: [1] }, { ...wait(), newKeys: ['load'], inputs: {} }]],
  [
    'lists.reopen',
    () => ['done', { ...wait(), from: 'done', to: ['open'], changes: { ids: [1] }, accept: ['a'] }],
  ],
  ['lists.forget', () => ['a', { ...wait(), purge: true }]],
  ['entity.ask', () => [event(), once()]],
  ['entity.send', () => [event(), { once: 'first' }]],
  ['entity.post', () => [event(), once()]],
  ['entity.snapshot', () => [wait()]],
  ['entity.result', () => [{ timeoutMs: 50 }]],
  ['entity.history', () => [{ limit: 5, notes: true }]],
  ['boards.create', () => ['b', event(), { ...wait(), ifExists: 'keep' }]],
  ['boards.list', () => [{ in: ['open'], limit: 5 }, wait()]],
  ['boards.forget', () => ['a', wait()]],
  ['room.ask', () => [event(), wait()]],
  ['room.snapshot', () => [wait()]],
  ['actors.singleton', () => ['clerk', { minNodes: 1, handOver: false }]],
  ['actors.serve', () => ['files', { put() {} }, { concurrency: 2 }]],
  ['service.waitFor', () => ['add', { timeoutMs: 50 }]],
];

const ROWS: readonly Row[] = [
  ...EARLY,
  ['cluster.connect', ({ node }) => [node, wait()]],
  ['cluster.ping', ({ node }) => [node, wait()]],
  ['cluster.roundTrip', ({ node }) => [node, wait()]],
  ['cluster.health', () => [wait()]],
  ['cluster.setMetadata', () => [{ role: 'web' }]],
  // The first candidate lacks the behavior, so the spawn moves on.
  [
    'actors.spawn',
    ({ cluster, node }) => {
      const ids: NodeId[] = [cluster.getLocalNodeId(), node];
      return ['clerk', { ...wait(), on: 'least', input: { ids } }];
    },
  ],
  ['actors.register', ({ ref }) => ['first', ref, { ...wait(), scope: 'cluster' }]],
  ['actors.unregister', ({ node }) => ['first', { ...wait(), scope: 'node', on: node }]],
  ['actors.whereis', ({ node }) => ['first', { ...wait(), on: node }]],
  ['actors.names', () => [{ scope: 'node' }]],
  ['actors.service', () => ['users', { timeoutMs: 50, by: { key: 'a' } }]],
  ['actors.link', ({ ref, other }) => [ref, other, wait()]],
  ['actors.unlink', ({ ref, other }) => [ref, other, wait()]],
  ['ref.send', () => [event()]],
  ['ref.ask', () => [event(), wait()]],
  ['ref.snapshot', () => [wait()]],
  ['ref.stop', () => [wait()]],
  ['group.join', ({ other }) => [other, wait()]],
  ['group.leave', ({ ref }) => [ref, wait()]],
  ['group.send', () => [event()]],
  ['group.ask', () => [event(), { ...wait(), by: { key: 'a' } }]],
  ['singleton.ask', () => [event(), wait()]],
  ['service.ask', () => ['add', event(), call()]],
  ['service.stream', () => ['add', event(), call()]],
  ['topic.publish', () => [event()]],
  ['client.requestKey', () => ['a', 'add', 'data', { timeoutMs: 50 }]],
  ['client.requestShard', () => [0, 'add', 'data', { timeoutMs: 50 }]],
  ['client.key', () => ['a', { timeoutMs: 50 }]],
  ['client.shard', () => [0, { timeoutMs: 50 }]],
  ['scoped.request', () => [add, event(), { timeoutMs: 50 }]],
  ['scoped.notify', () => [add, event()]],
  ['scoped.getNodeInfo', () => [{ timeoutMs: 50 }]],
];

/** These take no data or options, are internal, or configure a node, and so have no row. */
const WITHOUT_ROW = {
  cluster: `start stop getStatus ready getLocalNodeId getLocalNodeInfo getUptimeMs getNodes
    getConnectedNodes getNode getNodeIds isNodeConnected getConnectedNodeCount getGuests onNodeUp
    onNodeDown onStatusChange node$ topic disconnect setSecrets getSecretUse setTls attachInspector
    peerActor waitUntil`,
  actors: 'isBusy whereis$ group groups monitor demonitor down$ expose conceal',
  ref: '_send askUnmeasured equals toString',
  lists: 'get feed stop',
  entity: '_send equals toString',
  boards: 'get',
  client: 'shardOf notifyKey notifyShard send tell',
};

/** Calls the method of a row, refills its arguments, and then uses what it has returned. */
function callAndRefill([name, argsOf]: Row, handles: Handles) {
  const [handle = '', method = ''] = name.split('.');
  const args = argsOf(handles);
  const result = Reflect.get(handles, handle)[method](...args);
  const lateReads: string[] = [];
  refill(args, 'arguments', lateReads);
  const uses: Record<string, () => unknown> = {
    'service.stream': () => result.next(),
    'actors.service': () => result.ask('add'),
    'client.key': () => result.getNodeInfo(),
    'client.shard': () => result.getNodeInfo(),
  };
  // A row with invalid arguments would be refused before it could read anything late.
  const refusal = Promise.resolve(uses[name]?.() ?? result).then(
    () => null,
    (error) => (/Invalid|TypeError/.test(error.name) ? error : null),
  );
  return { lateReads, refusal };
}

describe('a call never reads its arguments after it has returned', () => {
  test.each(ROWS)('%s', async (...row) => {
    const { sim, handles } = await running();
    const { lateReads, refusal } = callAndRefill(row, handles);
    const error = await sim.settle(refusal);
    await sim.advance(1_000);
    expect([lateReads, error]).toEqual([[], null]);
  });

  test.each(EARLY)('%s, while the node starts', async (...row) => {
    const cluster = createTestCluster();
    onTestFinished(() => cluster.stop());
    entities(cluster, kind, { store: memoryStore() }).feed('all', () => {});
    const boards = rooms(cluster, { name: 'boards', machine: room });
    const started = cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
    const lists = entities<typeof kind>(cluster, { name: 'lists' });
    const { actors } = cluster;
    const [entity, service] = [lists.get('a'), actors.service('users')];
    const handles = { actors, lists, entity, boards, room: boards.get('a'), service };
    const { lateReads, refusal } = callAndRefill(row, handles as unknown as Handles);
    const [error] = await Promise.all([refusal, started]);
    expect([lateReads, error]).toEqual([[], null]);
  });
});

test('every method of a handle has a row, or is listed as needing none', async () => {
  const { other: _, node: __, ...handles } = (await running()).handles;
  const missing = Object.entries(handles).flatMap(([name, handle]) => {
    const prototype = Object.getPrototypeOf(handle);
    const owners = prototype === Object.prototype ? [handle] : [handle, prototype];
    const exempt = ['constructor', ...(Reflect.get(WITHOUT_ROW, name) ?? '').split(/\s+/)];
    return owners
      .flatMap((owner) => Object.entries(Object.getOwnPropertyDescriptors(owner)))
      .filter(([method, { value }]) => typeof value === 'function' && !exempt.includes(method))
      .map(([method]) => `${name}.${method}`)
      .filter((method) => !ROWS.some(([row]) => row === method));
  });
  expect(missing).toEqual([]);
});
