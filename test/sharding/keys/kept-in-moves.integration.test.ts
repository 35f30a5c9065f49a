/**
 * What `handOver` moves or reports besides a plain state, and which behavior is unchanged without
 * `handOver`.
 */

import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromCallback,
  raise,
  setup,
} from 'xstate';
import { cron, reply, startEntity } from '../../../src/machine.ts';
import { message } from '../../../src/sharding/index.ts';
import { add, counter, fail } from '../../rooms/site.ts';
import { forAll, KEYS, moving, room, rooms } from '../rooms.ts';

async function deploy(first: AnyStateMachine, next = first) {
  const site = await rooms(moving(({ name }) => (name === 'a' ? first : next)));
  const ask = (type: string) => site.sim.settle(site.ask('k0', type));
  await site.join('a');
  await ask('add');
  await site.join('b');
  await site.stop('a');
  return { ...site, ask };
}

async function twoNodes(handOver = true, config = {}) {
  const site = await rooms(
    moving(() => room, { handOver }),
    { config },
  );
  for (const name of ['a', 'b']) await site.join(name);
  await site.askAll('add', 1);
  const stall = (name: string, ms: number) => {
    site.sim.freeze(name);
    site.sim.clock.setTimeout(() => site.sim.thaw(), ms);
  };
  /** The whole virtual seconds that the call takes. */
  const seconds = async (call: () => Promise<unknown>) => {
    const began = site.sim.clock.now();
    await call();
    return Math.round((site.sim.clock.now() - began) / 1_000);
  };
  return { ...site, stall, seconds };
}

test('references to a machine’s own actors still work after a move, in contexts, Maps, Sets, inputs and delayed events', async () => {
  const found: AnyActorRef[] = [];
  const child = createMachine({
    context: ({ input }) => ({
      parent: input,
      map: new Map([[input, [input]]]),
      set: new Set([input]),
    }),
    entry: raise(({ context }) => ({ type: 'look', to: context.parent }), { delay: 5_000 }),
    on: {
      look: {
        actions: ({ context: { parent, map, set }, event }) =>
          found.push(parent, ...map.get(parent), ...set, event.to),
      },
    },
  });
  const callback = fromCallback(({ input }) => void found.splice(0, 1, input as AnyActorRef));
  const invoke = ['child', 'callback'].map((src) => ({
    src,
    input: ({ self }: { self: object }) => self,
  }));
  const { sim, ask, warnings } = await deploy(counter({ invoke }, { child, callback }));
  await sim.advance(5_000);
  for (const parent of found) parent.send({ type: 'add' });
  expect([await ask('add'), warnings]).toEqual([7, []]);
});

test('a move uses a machine’s own `getPersistedSnapshot`', async () => {
  const inner = counter({ context: { n: 0, socket: fail } });
  const getPersistedSnapshot: AnyStateMachine['getPersistedSnapshot'] = (snapshot) =>
    inner.getPersistedSnapshot({ ...snapshot, context: { n: snapshot.context.n } });
  const { ask } = await deploy(Object.assign(Object.create(inner), { getPersistedSnapshot }));
  expect(await ask('add')).toBe(2);
});

test('a machine with a pending delay that has no target moves without a warning', async () => {
  const { ask, warnings } = await deploy(counter({ after: { 600000: {} } }));
  expect([await ask('add'), warnings]).toEqual([2, []]);
});

test('a delay and an invocation that a deploy adds to the current state do not start, and cause a warning', async () => {
  const added = { after: { 100: { actions: add } }, invoke: { id: 'feed', src: counter() } };
  const { sim, ask, warnings } = await deploy(counter(), counter(added));
  await sim.advance(1_000);
  expect(await ask('add')).toBe(2);
  expect(warnings).toEqual([
    expect.stringMatching(/NOT_STARTED.*without the delay 100 of lot, the invocation feed of lot/),
  ]);
});

test('a request that makes a machine throw causes a `STATE_LOST` warning, and the key starts afresh', async () => {
  const { ask, warnings } = await deploy(
    counter({ on: { bad: { actions: assign(() => fail('no card')) } } }),
  );
  expect([await ask('bad'), await ask('add')]).toEqual(['ACTOR_ENDED, yes', 1]);
  expect(warnings).toEqual([
    'CHARTMESH_STATE_LOST: the state of "k0" is lost: its machine threw: no card',
  ]);
});

test('`actorHandler` gives each key its own copy of a context that is an object literal', async () => {
  const settings = { isOpen: true };
  const on = { get: { actions: reply(({ context }) => context) } };
  const { join, askAll } = await rooms(moving(() => counter({ context: { settings }, on })));
  await join('a');
  await askAll('get');
  settings.isOpen = false;
  expect(await askAll('get')).toEqual(forAll({ settings: { isOpen: true } }));
});

test.for([
  ['before', 50_000],
  ['after', 61_000],
] as const)(
  'a `cron` delay fires once if its machine moves, %s its due time, to a node whose clock is behind',
  async ([, atMs]) => {
    let ticks = 0;
    const machine = setup({ delays: { next: cron('* * * * *', 'UTC') } }).createMachine({
      initial: 'working',
      states: {
        working: { on: { done: { target: 'waiting', actions: reply(() => true) } } },
        waiting: { after: { next: { target: 'working', actions: () => ticks++ } } },
      },
    });
    const { sim, join, start, serve, stop, ask } = await rooms(moving(() => machine));
    await join('a');
    await start('b');
    sim.clock.jumpWall(61_000 - (sim.clock.wallNow() % 60_000));
    sim.jumpWall('b', -10_000);
    await sim.settle(ask('k0', 'done'));
    await sim.advance(atMs - 1_000);
    await sim.settle(serve('b').node.started);
    await stop('a');
    await sim.advance(62_000 - atMs);
    expect(await sim.settle(ask('k0', 'done'))).toBe(true);
    await sim.advance(30_000);
    expect(ticks).toBe(1);
  },
);

test('a joining node waits for the states of a former owner that is frozen for 9 s', async () => {
  // Of two nodes that announce a shard, the one with the lower id gets its requests.
  const { sim, start, serve, stop, stall, askAll } = await twoNodes();
  await stop('a');
  await start('a');
  await sim.advance(100);
  stall('b', 9_000);
  serve('a');
  await sim.advance(5_000);
  expect(await askAll('add', 2)).toEqual(forAll(2));
});

test.for([
  { handOver: true, config: {}, stallMs: 3_000, takes: 3, isLost: false },
  { handOver: true, config: {}, stallMs: 6_000, takes: 6, isLost: false },
  { handOver: true, config: {}, stallMs: 12_000, takes: 8, isLost: true },
  { handOver: true, config: { leaveTimeoutMs: 2_000 }, stallMs: 9_000, takes: 3, isLost: true },
  { handOver: false, config: {}, stallMs: 9_000, takes: 2, isLost: false },
])(
  'while the next owner is frozen, a stop waits $takes s before the node leaves, with handOver: $handOver',
  async (given) => {
    const { sim, stall, seconds, warnings } = await twoNodes(given.handOver, given.config);
    stall('b', given.stallMs);
    const stopped = sim.node('a').cluster.stop();
    expect(await seconds(() => sim.until(() => sim.node('a').status !== 'running'))).toBe(
      given.takes,
    );
    await sim.settle(stopped);
    expect(warnings.join().includes('STATE_LOST')).toBe(given.isLost);
  },
);

test('a reset of the link between two nodes does not start a second machine for a key', async () => {
  const { sim, clientOn, warnings } = await twoNodes();
  sim.resetLinks('a', 'b');
  await sim.advance(1);
  const client = clientOn('b');
  const replies = KEYS.map((key) => client.key(key).request(message('add'), {}));
  expect(await sim.settle(Promise.all(replies))).toEqual(forAll(2));
  expect(warnings).toEqual([]);
});

test.for([
  { handOver: true, timeoutMs: 5_000, takes: 0 },
  { handOver: true, timeoutMs: 400, takes: 0 },
  { handOver: false, timeoutMs: 5_000, takes: 0 },
])(
  'after a node crashes, requests for new keys with handOver: $handOver and a timeout of $timeoutMs ms are answered after $takes s',
  async (given) => {
    const { sim, ask, seconds } = await twoNodes(given.handOver);
    sim.kill('a');
    await sim.advance(50);
    const replies = Promise.all(
      forAll('new').map((key, at) => ask(key + at, 'add', 0, given.timeoutMs)),
    );
    expect(await seconds(() => sim.settle(replies))).toBe(given.takes);
    expect(await replies).toEqual(forAll(1));
  },
);

test('a move may take longer than 30 s while states keep arriving', async () => {
  const large = counter({ context: { n: 0, text: 'x'.repeat(100_000) } });
  const { sim, join, start, serve, askAll, warnings } = await rooms(moving(() => large));
  await join('a');
  await askAll('add');
  await start('b');
  sim.slowReceiver('b', 15_000);
  serve('b');
  await sim.advance(90_000);
  expect([await askAll('add'), warnings]).toEqual([forAll(2), []]);
});

test('a singleton keeps its state although its next node freezes during the hand-over, and that node reports an added delay and a failure', async () => {
  const lines: string[] = [];
  const ports = () => ({ print: (line: string) => void lines.push(line) });
  const { sim, start, stop, warnings } = await rooms(moving(), { ports });
  async function offer(name: string, machine: AnyStateMachine) {
    await start(name);
    const { actors } = sim.node(name).cluster;
    actors.behaviors.register('clerk', machine);
    const clerk = await sim.settle(actors.singleton('clerk', { handOver: true }));
    return (type: string) => sim.settle(clerk.ask({ type }).catch(({ reason }) => reason));
  }
  await (await offer('a', counter()))('add');
  const ask = await offer(
    'b',
    counter({ after: { 100: {} }, on: { bad: { actions: () => JSON.parse('no table') } } }),
  );
  sim.freeze('b');
  sim.clock.setTimeout(() => sim.thaw(), 3_000);
  await stop('a');
  expect([await ask('add'), await ask('bad'), await ask('add')]).toEqual([2, 'failed', 3]);
  expect(warnings).toEqual([expect.stringContaining('"clerk" has arrived without the delay 100')]);
  expect(lines).toEqual([expect.stringMatching(/clerk.*SyntaxError/)]);
});

test('`startEntity` warns once when it runs in a keyed actor, and not at all in a plain XState actor', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const count = () => warn.mock.calls.filter(([text]) => String(text).includes('"parcels"')).length;
  const machine = counter({ entry: startEntity('parcels', () => ({})) });
  createActor(machine).start();
  expect(count()).toBe(0);
  const { askAll } = await deploy(machine);
  await askAll('add');
  expect(count()).toBe(1);
});
