/** What sets rooms apart from entities: losses, expiry, limits, and their own messages. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, enqueueActions, forwardTo, fromTransition, raise, sendTo } from 'xstate';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { entity, startEntity } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { RoomCodec } from '../../src/rooms/room-codec.ts';
import { meshTransport, Node } from '../../src/sharding/index.ts';
import { add, counter, fail, follow, site } from './site.ts';

const machine = counter();
const wait = { actions: assign({ waiter: ({ event }) => event.replyTo }) };

async function followed(...args: Parameters<typeof site>) {
  const all = await site(...args);
  await all.create();
  const seen = follow(all.lots.get('vase'));
  await all.sim.advance(100);
  return { ...all, seen };
}

describe('the subscriber of a lost room gets `not_found`', () => {
  test('after its node has crashed, even if a new room has been created with the same key', async () => {
    const { sim, seen, join, ask } = await followed({ machine, input: () => ({}) });
    sim.kill('a');
    await sim.advance(1_000);
    await join('b');
    expect(await ask('add')).toBe(1);
    await sim.advance(3_000);
    expect(seen).toEqual([0, 'not_found']);
  });

  test('when the last serving node has stopped, and calls then fail with `not_served`', async () => {
    const { sim, seen, stop, lots, outcome, warnings } = await followed({ machine });
    await stop('a');
    await sim.advance(10_000);
    expect([seen, await outcome(lots.list())]).toEqual([[0, 'not_found'], 'not_served, no']);
    expect(warnings).toEqual([expect.stringContaining('"lots/vase" is lost: no other node')]);
  });

  test('when a deploy changes the `version` of the machine', async () => {
    const { sim, seen, deploy, keys, warnings } = await followed({ machine });
    await deploy({ machine: counter({ version: '2' }) });
    await sim.advance(1_000);
    expect([seen, await keys()]).toEqual([[0, 'not_found'], []]);
    expect(warnings).toEqual([
      expect.stringMatching(/STATE_LOST.*lots\/vase.*version has changed/),
    ]);
  });

  test('when a delay throws, and the warning hides secrets and control characters', async () => {
    const after = { 1000: { actions: assign(() => fail('no\npostgres://u:hunter2@db')) } };
    const { sim, seen, ask, warnings } = await followed({
      machine: counter({ after }),
      ifThrows: 'end',
    });
    await sim.advance(2_000);
    expect([seen, await ask('add')]).toEqual([[0, 'not_found'], 'not_found, no']);
    expect(warnings).toEqual([expect.stringContaining('is lost: its machine threw: no postgres:')]);
    expect(warnings[0]).not.toContain('hunter2');
  });
});

test('if a room’s context comes to hold a function, `snapshot` and subscribers fail, and a move reports the room as lost', async () => {
  // The ask itself would be refused, so a delayed event adds the function.
  const on = {
    spoil: { actions: raise({ type: 'connect' }, { delay: 0 }) },
    connect: { actions: assign({ socket: () => fail }) },
  };
  const { seen, ask, context, keys, deploy, warnings } = await followed({
    machine: counter({ on }),
  });
  await ask('spoil');
  await expect(context()).rejects.toThrow('context.socket');
  expect(await keys()).toEqual(['vase']);
  await deploy();
  expect(seen).toEqual([0, 'not_storable']);
  expect(warnings).toContainEqual(expect.stringMatching(/STATE_LOST.*context.socket/));
});

test.for([
  ['throws', () => fail('no mail')],
  ['rejects', async () => fail('no mail')],
] as const)(
  'an action that %s causes a warning, and the room keeps its new state',
  async ([, action]) => {
    const { ask, warnings } = await followed({
      machine: counter({ on: { add: { actions: [action, ...add] } } }),
    });
    expect([await ask('add'), await ask('add')]).toEqual([1, 2]);
    expect(warnings).toEqual([
      expect.stringMatching(/ROOM_THREW.*"lots\/vase" keeps its new state.*no mail/),
    ]);
  },
);

test.for([
  ['machine', counter({ on: { bad: { actions: assign(() => fail('bad')) } } })],
  ['reducer', fromTransition((state, { type }) => (type === 'bad' ? fail('bad') : state), 0)],
] as const)(
  'an event that throws in a child %s keeps the room, also after a move',
  async ([, child]) => {
    const config = {
      invoke: { id: 'child', src: 'child' },
      on: { bad: { actions: forwardTo('child') } },
    };
    const { ask, deploy } = await followed({ machine: counter(config, { child }) });
    expect(await ask('bad')).toBe('threw, yes');
    await deploy();
    expect([await ask('bad'), await ask('add')]).toEqual(['threw, yes', 1]);
  },
);

test('`startEntity` and messages to entities that `rooms` cannot detect in advance cause a warning when they run', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const start = enqueueActions(({ enqueue }) => enqueue(startEntity('invoices', () => ({}))));
  const entry = [start, start, sendTo(entity('orders', '1'), { type: 'pay' })];
  const { warnings } = await followed({ machine: counter({ entry }) });
  expect(warnings).toEqual([expect.stringMatching(/NOT_STARTED.*dropped a message to "orders"/)]);
  expect(warn.mock.calls.filter(([text]) => String(text).includes('"invoices"'))).toHaveLength(1);
});

test('an ask whose `replyTo` the room stores stays pending within the caller’s timeout, and fails when the room moves', async () => {
  const { sim, lots, deploy, ask, outcome } = await followed({
    machine: counter({ on: { wait } }),
  });
  const waiting = lots.get('vase').ask({ type: 'wait' }, { timeoutMs: 100_000 });
  waiting.catch(() => {});
  await sim.advance(40_000);
  await deploy();
  expect([await outcome(waiting), await ask('add')]).toEqual(['forgotten, yes', 1]);
});

test('each room gets its own copy of the initial value of a context field that a deploy adds', async () => {
  const { create, deploy, ask, context } = await followed({ machine });
  await create({}, 'bowl');
  const push = assign({ lines: (args) => args.context.lines.push('line') && args.context.lines });
  await deploy({ machine: counter({ context: { lines: [] }, on: { say: { actions: push } } }) });
  await ask('say');
  expect([await context(), await context('bowl')]).toEqual([
    { n: 0, lines: ['line'] },
    { n: 0, lines: [] },
  ]);
});

test('forgetAfterMs counts from the last call, subscriber or delay, also across a move', async () => {
  const states = { open: { on: { arm: 'armed' } }, armed: { after: { 14000: {} } } };
  const { sim, lots, create, context, keys, deploy } = await followed({
    machine: counter({ states }),
    forgetAfterMs: 8_000,
  });
  for (const key of ['called', 'delayed', 'unused']) await create({}, key);
  await sim.settle(lots.get('delayed').ask({ type: 'arm' }));
  await sim.advance(6_000);
  await context('called');
  await deploy();
  await sim.advance(5_000);
  expect(await keys()).toEqual(['called', 'delayed', 'vase']);
  await sim.advance(8_000);
  expect(await keys()).toEqual(['delayed', 'vase']);
  await sim.advance(6_000);
  expect(await keys()).toEqual(['vase']);
});

test('`maxActors` limits the number of rooms, and a subscription to a missing room counts until it ends', async () => {
  // The kind itself counts as one actor.
  const { sim, lots, create, outcome } = await followed(
    { machine },
    { config: { limits: { maxActors: 3 } } },
  );
  const waiting = lots.get('vacant').snapshots$.subscribe();
  await sim.advance(100);
  await expect(sim.settle(lots.create('bowl'))).rejects.toThrow('`limits.maxActors`');
  waiting.unsubscribe();
  expect([await create({}, 'bowl'), await create({}, 'cup')]).toEqual([
    'created',
    'overloaded, no',
  ]);
  await outcome(lots.forget('vase'));
  expect(await create({}, 'cup')).toBe('created');
});

test('`maxObservers` limits the number of rooms with subscriptions, but not the subscribers of one room', async () => {
  const { lots } = await followed({ machine }, { config: { limits: { maxObservers: 1 } } });
  const error = vi.fn();
  lots.get('bowl').snapshots$.subscribe({ error });
  expect(error.mock.calls[0]?.[0].message).toContain('`limits.maxObservers`');
  expect(follow(lots.get('vase'))).toEqual([0]);
});

test('a page of `list` may be larger than one message, but fails above 64 MiB', async () => {
  const bytes = '.'.repeat(3_000_000);
  const { create, keys } = await site({ machine: counter({ context: () => ({ bytes }) }) });
  for (const key of 'abcdefghijklmnopqrstuvw') await create({}, key);
  expect(await keys({ limit: 3 })).toEqual(['a', 'b', 'c']);
  await expect(keys()).rejects.toThrow('Lower `limit`');
});

test('calls made while a node is starting run in order once it has started, and stopping the nodes leaves no timer', async () => {
  const { sim, stop } = await site({ machine });
  sim.start('b');
  const lots = rooms(sim.node('b').cluster, { name: 'own', machine, input: () => ({}) });
  const ask = (options = {}) =>
    lots
      .get('vase')
      .ask({ type: 'add' }, options)
      .catch(({ reason }) => reason);
  const asks = [ask(), ask({ timeoutMs: 1 }), ask({ signal: AbortSignal.abort() }), ask()];
  expect(await sim.settle(Promise.all(asks))).toEqual([1, 'timeout', 'cancelled', 2]);
  const seen = follow(lots.get('vase'));
  await sim.advance(100);
  await sim.settle(sim.node('b').cluster.stop());
  expect([seen, await sim.settle(ask())]).toEqual([[2, 'complete'], 'stopped']);
  for (const name of ['a', 'gate']) await stop(name);
  await sim.advance(1_000);
  expect(sim.leftovers()).toEqual([]);
});

test('`create` copies its input when it is called, even if the call has to wait for the kind to start', async () => {
  const { sim } = await site({ machine });
  const lots = rooms(sim.node('a').cluster, { name: 'own', machine });
  const input = { n: 1 };
  const created = lots.create('vase', input);
  input.n = 2;
  const lot = await sim.settle(created);
  expect((await sim.settle(lot.snapshot()))?.context).toEqual({ n: 1 });
});

test('a room moves after a delay that was computed as NaN', async () => {
  const delays = { due: () => Number.NaN };
  const late = counter({ after: { due: { actions: assign({ n: 7 }) } } }).provide({ delays });
  const { deploy, context, warnings } = await followed({ machine: late });
  await deploy();
  expect([await context(), warnings]).toEqual([{ n: 7 }, []]);
});

test('a subscription to a kind that nobody serves fails after a minute', async () => {
  const { sim, lots } = await site({});
  const seen = follow(lots.get('vase'));
  await sim.advance(59_000);
  expect(seen).toEqual([]);
  await sim.advance(5_000);
  expect(seen).toEqual(['not_served']);
});

test('malformed replies fail their calls as unreadable', async () => {
  const { sim, lots, outcome } = await site({});
  const { cluster, clock } = sim.node('a');
  const codec = new RoomCodec(
    ActorsOwner.internals(cluster.actors)?.actors.node ?? fail('no node'),
  );
  let answer: unknown;
  const transport = meshTransport(cluster, { name: 'rooms:lots' });
  const node = new Node({
    transport,
    numShards: 64,
    seed: 'lots',
    clock,
    handler: () => codec.write(answer),
  });
  void node.run();
  await sim.settle(node.started);
  cluster.actors.behaviors.register('other', machine);
  const page = { shards: [...node.shards], items: [], isCut: false, unknownStates: [] };
  const answers = [
    null,
    { reason: 'new', delivered: 'no' },
    [{ status: 'active', value: 5 }],
    [{ ...page, shards: [] }],
    [{ ...page, isCut: true }],
    [{ ...page, items: [['vase', codec.write(5)]] }],
    [await sim.settle(cluster.actors.spawn('other'))],
  ];
  for (answer of answers) {
    const seen = follow(lots.get('vase'));
    for (const call of [
      () => lots.list(),
      () => lots.forget('vase'),
      () => lots.get('vase').snapshot(),
    ]) {
      expect(await outcome(call())).toMatch(/^unreadable/);
    }
    await sim.advance(100);
    expect(seen).toEqual(['unreadable']);
  }
});

test('the error for a mistyped kind names it, and the remedy', async () => {
  const { sim } = await site({ machine: counter() });
  const mistyped = rooms(sim.node('gate').cluster, { name: 'lost' });
  const { reason, message } = await sim.settle(mistyped.list().catch((error) => error));
  expect(reason).toBe('not_served');
  expect(message).toBe(
    'list of lost failed: no node serves it: check the name of the kind "lost", that a connected node passes its machine to rooms(), and the links between nodes',
  );
});
