/** Each program refills one object for all its calls, which then wait or move to another node. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, setup } from 'xstate';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { KeptMessage } from '../../src/codec/kept-message.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import type { LocalCluster, ServiceCall } from '../../src/index.ts';
import { reply, step } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { createSimulation, createTestCluster } from '../../src/testing/index.ts';
import { hang, simulated } from '../services/simulated.ts';

const IDS = [0, 1, 2, 3, 4, 5];

function reusing<T>(call: (row: { type: 'add'; ids: number[] }) => T, text: unknown = ''): T[] {
  const row = { type: 'add' as const, ids: [0], text };
  const calls = IDS.map((id) => {
    row.ids[0] = id;
    return call(row);
  });
  row.ids[0] = -1;
  return calls;
}

const idOf = (row: unknown) => (row as { ids: number[] }).ids[0];

/** Resolves to a key that `n2` serves, and begins to stop that node. */
async function stopOwner(
  { sim }: Awaited<ReturnType<typeof simulated>>,
  ownerOf: (key: string) => Promise<unknown>,
) {
  for (const key of 'abcdefghijklmnop') {
    // Earlier calls have overlapped, so the table of pending asks is no longer filled in order.
    const owners = await sim.settle(Promise.all(IDS.map(() => ownerOf(key))));
    if (owners[0] !== 2) continue;
    void sim.node('n2').cluster.stop();
    return key;
  }
  throw new Error('n2 serves none of the keys');
}

test.each([
  ['small', ''],
  ['long', 'x'.repeat(20_000)],
  ['large', new Uint8Array(20_000)],
])(
  '%s calls in transit to a stopping node move on in order, with their own input and `meta`',
  async (_, text) => {
    const cluster = await simulated(3);
    const { sim, on, users } = cluster;
    const ran: unknown[] = [];
    for (const n of [2, 3]) {
      const add = (row: unknown, { meta }: ServiceCall) => ran.push([n, idOf(row), idOf(meta)]);
      await sim.settle(on(n).serve('users', { add, owner: () => n }));
    }
    const key = await stopOwner(cluster, (key) => users.ask('owner', 0, { by: { key } }));
    await sim.settle(
      Promise.all(reusing((row) => users.ask('add', row, { by: { key }, meta: row }), text)),
    );
    expect(ran).toEqual(IDS.map((id) => [3, id, id]));
  },
);

test('streams that move to another replica keep their input', async () => {
  const cluster = await simulated(3);
  const { sim, on, users } = cluster;
  for (const n of [2, 3]) await sim.settle(on(n).serve('users', { idOf, owner: () => n }));
  const key = await stopOwner(cluster, (key) => users.ask('owner', 0, { by: { key } }));
  const items = reusing((row) => users.stream('idOf', row, { by: { key } }).next());
  expect((await sim.settle(Promise.all(items))).map(({ value }) => value)).toEqual(IDS);
});

test('calls that find the send queue of their first replica full keep their input', async () => {
  const limits = { maxDataQueueBytes: 262_144, maxMessageBytes: 131_072 };
  const { sim, on, users } = await simulated(3, { limits });
  for (const n of [2, 3]) await sim.settle(on(n).serve('users', { add: (row) => [n, idOf(row)] }));
  await sim.settle(on(2).serve('files', { put() {} }));
  const put = () => on(1).service('files').ask('put', new Uint8Array(100_000));
  void Promise.allSettled([put(), put(), put(), put()]);
  const replies = await sim.settle(Promise.all(reusing((row) => users.ask('add', row))));
  expect(replies).toEqual(IDS.map((id) => [3, id]));
});

test('a call that no replica can take is not copied', async () => {
  const limits = { maxDataQueueBytes: 262_144, maxMessageBytes: 131_072 };
  const { sim, on, users } = await simulated(3, { limits });
  for (const n of [2, 3]) await sim.settle(on(n).serve('users', { put() {} }));
  let reads = 0;
  const input = {
    get bytes() {
      reads += 1;
      return new Uint8Array(100_000);
    },
  };
  const calls = Array.from({ length: 20 }, () => users.ask('put', input));
  const sent = (await sim.settle(Promise.allSettled(calls))).filter(
    ({ status }) => status === 'fulfilled',
  );
  expect([sent.length, reads]).toEqual([6, 6]);
});

test('calls that move go to the replica of their own key, although `by` was refilled', async () => {
  const { sim, on, users } = await simulated(4);
  for (const n of [2, 3, 4]) await sim.settle(on(n).serve('users', { owner: () => n }));
  const by = { key: '' };
  const owners = () =>
    sim.settle(
      Promise.all(
        [...'abcdefghijklmnopqrstuvwxyz'].map((key) =>
          users.ask('owner', 0, { by: Object.assign(by, { key }) }),
        ),
      ),
    );
  void sim.node('n2').cluster.stop();
  const moved = await owners();
  expect(moved).toEqual(await owners());
  expect(new Set(moved)).toEqual(new Set([3, 4]));
});

test('asks of a group that move to another member keep their message and their order', async () => {
  const cluster = await simulated(3);
  const { sim, on } = cluster;
  const ran: unknown[] = [];
  for (const n of [2, 3]) {
    on(n).behaviors.register('clerk', (row: unknown) =>
      row === 'owner' ? n : ran.push([n, idOf(row)]),
    );
    on(n)
      .group('clerks')
      .join(await sim.settle(on(n).spawn('clerk')));
  }
  await sim.advance(1_000);
  const clerks = on(1).group('clerks');
  const key = await stopOwner(cluster, (key) => clerks.ask('owner', { by: { key } }));
  await sim.settle(Promise.all(reusing((row) => clerks.ask(row, { by: { key } }))));
  expect(ran).toEqual(IDS.map((id) => [3, id]));
});

test('asks of a group keep their message if their node already knows that the member stops', async () => {
  const { sim, on } = await simulated(3);
  for (const n of [2, 3]) {
    on(n).behaviors.register('clerk', (row: unknown) => [n, idOf(row)]);
    on(n)
      .group('clerks')
      .join(await sim.settle(on(n).spawn('clerk')));
  }
  await sim.advance(1_000);
  const peers = ActorsOwner.internals(on(1))?.actors.node.linked() ?? [];
  for (const peer of peers) if (peer.nodeId.startsWith('n2@')) peer.peerStopping(0);
  const replies = await sim.settle(Promise.all(reusing((row) => on(1).group('clerks').ask(row))));
  expect(replies).toEqual(IDS.map((id) => [3, id]));
});

test('asks that wait for a singleton keep their message', async () => {
  const { sim, on } = await simulated(2);
  const clerk = await sim.settle(on(1).singleton('clerk'));
  const asks = reusing((row) => clerk.ask(row));
  on(2).behaviors.register('clerk', idOf);
  await sim.settle(on(2).singleton('clerk'));
  expect(await sim.settle(Promise.all(asks))).toEqual(IDS);
});

const machine = setup({
  types: {} as {
    context: { ids: number[] };
    input: { ids: number[] } | undefined;
    events: { type: 'add'; ids: number[] };
  },
}).createMachine({
  context: ({ input }) => ({ ids: input?.ids ?? [] }),
  on: {
    add: {
      actions: [
        assign({ ids: ({ context, event }) => [...context.ids, ...event.ids] }),
        reply(({ event }) => event.ids[0]),
      ],
    },
  },
});
const kind = defineKind({ name: 'lists', machine });

async function listsOnTwoNodes() {
  const sim = createSimulation({ seed: 1, nodes: 2, store: {} });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const serve = (name: string) => entities(sim.node(name).cluster, kind, { store: sim.store });
  return { sim, serve, lists: entities<typeof kind>(sim.node('n1').cluster, { name: 'lists' }) };
}

test('events that wait for an owner of their entity keep their values', async () => {
  const { sim, serve, lists } = await listsOnTwoNodes();
  const created = lists.create('a', undefined);
  const asks = reusing((row) => lists.get('a').ask(row));
  serve('n2');
  expect(await sim.settle(created.then(() => Promise.all(asks)))).toEqual(IDS);
});

test('events that are sent again to the next owner of their entity keep their values', async () => {
  const { sim, serve, lists } = await listsOnTwoNodes();
  serve('n2');
  await sim.settle(lists.create('a', undefined));
  const asks = reusing((row) => lists.get('a').ask(row, { timeoutMs: 120_000 }));
  sim.kill('n2');
  serve('n1');
  expect(await sim.settle(Promise.all(asks))).toEqual(IDS);
});

test('creations that wait for an owner keep their input', async () => {
  const { sim, serve, lists } = await listsOnTwoNodes();
  const created = reusing((row) => lists.create(`k${row.ids[0]}`, row));
  serve('n2');
  await sim.settle(Promise.all(created));
  const states = await sim.settle(Promise.all(IDS.map((id) => lists.get(`k${id}`).snapshot())));
  expect(states.flatMap((state) => state?.context.ids)).toEqual(IDS);
});

async function load({ input }: { input: number[] }): Promise<number[]> {
  if (input.length === 0) throw new Error('there is nothing to load');
  return input;
}

/** Its step fails, which halts the entity until an operator acts. */
const importer = setup({
  types: {} as { context: { ids: number[] } },
  actors: { load: step(load, { retries: 0 }) },
}).createMachine({
  context: { ids: [] },
  initial: 'loading',
  states: {
    loading: {
      invoke: {
        id: 'load',
        src: 'load',
        input: ({ context }) => context.ids,
        onDone: { target: 'done', actions: assign({ ids: ({ event }) => event.output }) },
      },
    },
    open: {},
    done: { type: 'final' },
  },
});

test.each(['resolve', 'repair', 'reopen'] as const)(
  'concurrent calls of `%s` keep their values',
  async (command) => {
    const { sim } = await listsOnTwoNodes();
    const imports = defineKind({ name: 'imports', machine: importer });
    const serve = (name: string) => entities(sim.node(name).cluster, imports, { store: sim.store });
    const remote = entities<typeof imports>(sim.node('n1').cluster, { name: 'imports' });
    serve('n2');
    await sim.settle(Promise.all(IDS.map((id) => remote.create(`k${id}`))));
    await sim.advance(1_000);
    for (const id of command === 'reopen' ? IDS : [])
      await sim.settle(remote.resolve(`k${id}`, 'load', { output: [] }));
    sim.kill('n2');
    const timeoutMs = 120_000;
    const calls = reusing(({ ids }): Promise<unknown> => {
      const key = `k${ids[0]}`;
      if (command === 'resolve') return remote.resolve(key, 'load', { output: ids }, { timeoutMs });
      if (command === 'repair') return remote.repair(key, { ids }, { timeoutMs });
      return remote.reopen(key, { from: 'done', to: 'open', changes: { ids }, timeoutMs });
    });
    serve('n1');
    await sim.settle(Promise.all(calls));
    const states = await sim.settle(Promise.all(IDS.map((id) => remote.get(`k${id}`).snapshot())));
    expect(states.flatMap((state) => state?.context.ids)).toEqual(IDS);
  },
);

function unstartedNode() {
  const cluster: LocalCluster = createTestCluster();
  onTestFinished(() => cluster.stop());
  return { cluster, start: () => cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 }) };
}

test('rooms that are created before their node starts keep their input', async () => {
  const { cluster, start } = unstartedNode();
  const lists = rooms(cluster, { name: 'lists', machine });
  const starting = start();
  const created = reusing((row) => lists.create(`k${row.ids[0]}`, row));
  await starting;
  const states = await Promise.all(created.map(async (room) => (await room).snapshot()));
  expect(states.flatMap((state) => state?.context.ids)).toEqual(IDS);
});

test('creations that wait behind a burst before their node starts keep their input', async () => {
  const { cluster, start } = unstartedNode();
  const lists = entities(cluster, kind, { store: memoryStore() });
  const burst = Array.from({ length: 500 }, (_, id) => lists.create(`b${id}`, undefined));
  const created = reusing((row) => lists.create(`k${row.ids[0]}`, row));
  await Promise.all([start(), ...burst, ...created]);
  const states = await Promise.all(IDS.map((id) => lists.get(`k${id}`).snapshot()));
  expect(states.flatMap((state) => state?.context.ids)).toEqual(IDS);
});

test('posts that are made before their node starts keep their values', async () => {
  const { cluster, start } = unstartedNode();
  const lists = entities(cluster, kind, { store: memoryStore() });
  const created = lists.create('a', undefined, { wait: false });
  const posts = reusing((row) => lists.get('a').post(row));
  await Promise.all([start(), created, ...posts]);
  await expect.poll(async () => (await lists.get('a').snapshot())?.context.ids).toEqual(IDS);
});

test('a subscription frees its kept input at its first item', async () => {
  const { on, outcome, users } = await simulated(2);
  async function* watch() {
    yield 'first';
    await hang();
  }
  await outcome(on(2).serve('users', { watch }));
  const released = vi.spyOn(KeptMessage.prototype, 'release');
  onTestFinished(() => released.mockRestore());
  const items = users.stream('watch', 0, { timeoutMs: Number.POSITIVE_INFINITY });
  const first = items[Symbol.asyncIterator]().next();
  expect(await outcome(first)).toEqual({ done: false, value: 'first' });
  expect(released).toHaveBeenCalledOnce();
});
