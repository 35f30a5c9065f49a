import { describe, expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { createActor, setup } from 'xstate';
import {
  ActorLimitError,
  type Down,
  type DownEvent,
  LIMITS,
  type Server,
} from '../../../src/index.ts';
import { spawnOn, startEnd, startPair } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { brittle } from '../brittle.ts';
import { Downs, downOf, settled } from '../downs.ts';

const echo = (message: unknown) => message;

const server: Server = {
  init: (input) => input,
  handleCall: (message, state) => [message, state],
  handleCast: () => {
    throw Object.assign(new TypeError('cast'), { code: 'E_CAST' });
  },
};

describe.each(PLACES)('the exit of a monitored actor %s is reported', (_, start) => {
  test('as `normal` when its machine reaches a final state', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, brittle);
    const down = downOf(here, ref);
    ref.send({ type: 'finish' });
    const told = await down;
    expect(told).toEqual({ ref, reason: 'normal' });
    expect(told.ref).toBe(ref);
    expect('error' in told).toBe(false);
  });

  test.each([
    ['a machine', brittle],
    ['a function', echo],
    ['a server', server],
  ])('as `stopped` when somebody stopped it: %s', async (_kind, behavior) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, behavior);
    const down = downOf(here, ref);
    await ref.stop();
    expect(await down).toEqual({ ref, reason: 'stopped' });
  });

  test('even if reading its output throws, and so are the exits of other actors afterwards', async () => {
    const { here, there } = await start();
    const output = () => ({
      get broken() {
        throw new Error('nobody reads this');
      },
    });
    const odd = setup({}).createMachine({
      initial: 'open',
      states: { open: { on: { finish: 'done' } }, done: { type: 'final' } },
      output,
    });
    const refs = [await spawnOn(here, there, odd), await spawnOn(here, there, brittle)];
    const downs = refs.map((ref) => downOf(here, ref));
    for (const ref of refs) ref.send({ type: 'finish' });
    expect(await Promise.all(downs)).toMatchObject([{ reason: 'normal' }, { reason: 'normal' }]);
  });

  test('as `error`, with what was thrown', async () => {
    const { here, there } = await start();
    const machine = await spawnOn(here, there, brittle);
    const failing = await spawnOn(here, there, server);
    const downs = [downOf(here, machine), downOf(here, failing)];
    const cause = new Error('below');
    machine.send({ type: 'break', error: Object.assign(new Error('no', { cause }), { code: 7 }) });
    failing.send('x');
    expect(await Promise.all(downs)).toMatchObject([
      { reason: 'error', error: { name: 'Error', message: 'no', code: 7, cause } },
      { reason: 'error', error: { name: 'TypeError', message: 'cast', code: 'E_CAST' } },
    ]);
  });

  test('as `error` with only a message when the thrown value cannot be sent', async () => {
    const { here, there } = await start({ limits: { maxMessageBytes: 300_000 } });
    const throwing = (error: unknown): Server => ({
      ...server,
      handleCast: () => {
        throw error;
      },
    });
    const nameless = Object.assign(() => 1, { toString: () => Object.create(null) });
    for (const [error, message] of [
      [new Error('odd', { cause: () => 1 }), 'Error: odd'],
      [new Error('x'.repeat(400_000)), `Error: ${'x'.repeat(993)}...`],
      [nameless, 'a value without a message was thrown'],
    ] as const) {
      const ref = await spawnOn(here, there, throwing(error));
      const down = downOf(here, ref);
      ref.send('x');
      expect(await down).toMatchObject({ reason: 'error', error: { name: 'Error', message } });
    }
  });

  test('as `no_actor` when it had already ended', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, echo);
    await ref.stop();
    expect(await downOf(here, ref)).toEqual({ ref, reason: 'no_actor' });
  });

  test('to each monitor once, and never to a stopped monitor', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, brittle);
    const downs = new Downs();
    const ended = new Downs();
    const { actors } = here.node.cluster;
    actors.monitor(ref, downs.add);
    actors.monitor(ref, downs.add);
    actors.monitor(ref, ended.add).stop();
    const late = actors.monitor(ref, ended.add);
    actors.demonitor(late);
    actors.demonitor(late);
    ref.send({ type: 'finish' });
    expect(await downs.reasons(2)).toEqual(['normal', 'normal']);
    await settled(here, there);
    expect([downs.all.length, ended.all.length]).toEqual([2, 0]);
    expect([
      here.actors.node.outgoingMonitors.size,
      there.actors.node.incomingMonitors.size,
    ]).toEqual([0, 0]);
  });

  test('to no monitor that is stopped while the report is in flight', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, brittle);
    const ended = new Downs();
    const { actors } = here.node.cluster;
    // One record notifies both monitors: the first stops the second.
    const first = new Promise<void>((resolve) => {
      actors.monitor(ref, () => {
        second.stop();
        resolve();
      });
    });
    const second = actors.monitor(ref, ended.add);
    ref.send({ type: 'finish' });
    await first;
    await settled(here, there);
    expect(ended.all).toEqual([]);
  });

  test('asynchronously, never within the call of `monitor`, even when the node is already down', async () => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, echo);
    await there.node.cluster.stop();
    if (here !== there) await here.node.journal.waitForDown(there.id, 2_000);
    const downs = new Downs();
    here.node.cluster.actors.monitor(ref, downs.add);
    here.node.cluster.actors.monitor(ref, downs.add).stop();
    expect(downs.all).toEqual([]);
    expect(await downs.reasons(1)).toEqual(['node_down']);
    await new Promise(setImmediate);
    expect(downs.all).toHaveLength(1);
  });

  test('after all messages that it had sent', async () => {
    const { here, there } = await start();
    const heard: unknown[] = [];
    const listener = await spawnOn(there, here, (message: unknown) => heard.push(message));
    const ref = await spawnOn(here, there, {
      ...server,
      handleCast: () => {
        for (let n = 0; n < 100; n += 1) listener.send(n);
        listener.send(new Uint8Array(200_000));
        throw new Error('enough');
      },
    });
    const down = downOf(here, ref);
    ref.send('go');
    expect(await down).toMatchObject({ reason: 'error', error: { message: 'enough' } });
    expect(heard).toHaveLength(101);
  });

  test('also when the queue is full, after the queued messages', async () => {
    const { here, there } = await start({ limits: { maxDataQueueBytes: 100_000 } });
    const heard: unknown[] = [];
    const listener = await spawnOn(there, here, (message: unknown) => heard.push(message));
    const ref = await spawnOn(here, there, {
      ...server,
      handleCast: () => {
        listener.send(new Uint8Array(150_000));
        throw new Error('enough');
      },
    });
    const downs = [downOf(here, ref), downOf(here, ref)];
    ref.send('go');
    const told = await Promise.all(downs);
    expect(told.map(({ reason }) => reason)).toEqual(['error', 'error']);
    expect(heard).toHaveLength(1);
  });

  test('to at most `maxMonitors` monitors, because `monitor` throws beyond that limit', async () => {
    const { here, there } = await start({ limits: { maxMonitors: 2 } });
    const ref = await spawnOn(here, there, brittle);
    const downs = new Downs();
    const { actors } = here.node.cluster;
    actors.monitor(ref, downs.add);
    const second = actors.monitor(ref, downs.add);
    expect(() => actors.monitor(ref, downs.add)).toThrow(ActorLimitError);
    second.stop();
    actors.monitor(ref, downs.add);
    ref.send({ type: 'finish' });
    expect(await downs.reasons(2)).toEqual(['normal', 'normal']);
  });
});

describe('when a node is gone', () => {
  test('the end of its actors is reported as `node_down`, once', async () => {
    const { here, there } = await startPair();
    const refs = [await spawnOn(here, there, echo), await spawnOn(here, there, brittle)];
    const downs = new Downs();
    for (const ref of refs) here.node.cluster.actors.monitor(ref, downs.add);
    await there.node.cluster.stop();
    expect(await downs.reasons(2)).toEqual(['node_down', 'node_down']);
    expect(downs.all.map(({ ref }) => ref)).toEqual(refs);
    expect(here.actors.node.outgoingMonitors.size).toBe(0);
  });

  test('monitors that were stopped in the meantime are not notified', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    const ended = new Downs();
    const { actors } = here.node.cluster;
    actors.monitor(ref, () => monitor.stop());
    const monitor = actors.monitor(ref, ended.add);
    const last = downOf(here, ref);
    await there.node.cluster.stop();
    expect((await last).reason).toBe('node_down');
    expect(ended.all).toEqual([]);
  });

  test('its monitors on this node are removed', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(there, here, echo);
    there.node.cluster.actors.monitor(ref, () => {});
    await settled(here, there);
    expect(here.actors.node.incomingMonitors.size).toBe(1);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    expect(here.actors.node.incomingMonitors.size).toBe(0);
  });

  test('because `stop` was called on it, all monitors that it had created report `node_down`', async () => {
    const { here, there } = await startPair();
    const downs = new Downs();
    const actors = [await spawnOn(here, there, echo), await spawnOn(here, here, echo)];
    for (const ref of actors) here.node.cluster.actors.monitor(ref, downs.add);
    await here.node.cluster.stop();
    expect(await downs.reasons(2)).toEqual(['node_down', 'node_down']);
  });

  test('and restarts, a monitor on an old reference reports `node_down`, although a new actor has the same number', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    const { port } = there.node;
    const mark = here.node.journal.mark;
    await there.node.cluster.stop();
    const config = { nodeName: 'there', host: '127.0.0.1', port, seeds: [here.id] };
    onTestFinished(() => there.node.cluster.stop());
    await there.node.cluster.start(config);
    await here.node.journal.waitForUp(there.id, 2_000, mark);
    const next = await spawnOn(here, there, echo);
    expect(next.number).toBe(ref.number);
    expect((await downOf(here, ref)).reason).toBe('node_down');
  });
});

test('a node with a lower `maxMonitors` than its watcher refuses the excess monitors', async () => {
  const there = await startEnd('there', { limits: { maxMonitors: 1 } });
  const here = await startEnd('here', { seeds: [there.id] });
  await here.node.journal.waitForUp(there.id, 2_000);
  const ref = await spawnOn(here, there, brittle);
  const first = downOf(here, ref);
  expect(await downOf(here, ref)).toMatchObject({
    reason: 'error',
    error: { code: 'ACTOR_LIMIT', nodeId: there.id, limit: 'maxMonitors' },
  });
  ref.send({ type: 'finish' });
  expect((await first).reason).toBe('normal');
});

test.each([
  ['watch', []],
  ['watch', ['1', 1]],
  ['watch', [1, 'x']],
  ['unwatch', [{}]],
  ['unwatch', [77]],
  ['down', [1, 'normal']],
  ['down', []],
])(
  'a `%s` message from a peer with the invalid fields %j creates no monitor, and actors keep answering',
  async (verb, fields) => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, echo);
    here.actors.associationTo(there.id, ref.uid).send(0, [verb, ...fields]);
    expect(await ref.ask('x')).toBe('x');
    expect(there.actors.node.incomingMonitors.size).toBe(0);
  },
);

test('a monitor fires only once when the peer reports the same exit repeatedly', async () => {
  const { here, there } = await startPair();
  const ref = await spawnOn(here, there, echo);
  const downs = new Downs();
  here.node.cluster.actors.monitor(ref, downs.add);
  const back = there.actors.associationTo(here.id, here.actors.node.loopback.uid);
  for (const token of [1, 1, 1]) back.send(0, ['down', token, 'a later reason']);
  await settled(here, there);
  expect(downs.all).toEqual([{ ref, reason: 'error' }]);
  expect(here.actors.node.outgoingMonitors.size).toBe(0);
});

test('repeated watch requests with the same token create one monitor', async () => {
  const { here, there } = await startPair();
  const [ref, other] = [await spawnOn(here, there, echo), await spawnOn(here, there, echo)];
  const association = here.actors.associationTo(there.id, ref.uid);
  for (const { number } of [ref, ref, other]) association.send(0, ['watch', 5, number]);
  await ref.ask('x');
  expect(there.actors.node.incomingMonitors.size).toBe(1);
  association.send(0, ['unwatch', 5]);
  await ref.ask('x');
  expect(there.actors.node.incomingMonitors.size).toBe(0);
});

test('a peer cannot trigger the monitor of an actor that does not run on that peer', async () => {
  const { here, there } = await startPair();
  const own = await spawnOn(here, here, echo);
  const downs = new Downs();
  here.node.cluster.actors.monitor(own, downs.add);
  const association = there.actors.associationTo(here.id, own.uid);
  for (let token = 0; token < 10; token += 1) association.send(0, ['down', token, 'normal']);
  await settled(here, there);
  expect(downs.all).toEqual([]);
  await own.stop();
  expect(await downs.reasons(1)).toEqual(['stopped']);
});

describe('the recipient of a monitor', () => {
  test('may be an actor, which receives the event `down`', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, brittle);
    const events: DownEvent[] = [];
    const watcher = createActor(
      setup({ types: { events: {} as DownEvent | { readonly type: 'other' } } }).createMachine({
        on: { down: { actions: ({ event }) => events.push(event) } },
      }),
    ).start();
    onTestFinished(() => void watcher.stop());
    here.node.cluster.actors.monitor(ref, watcher);
    const last = downOf(here, ref);
    ref.send({ type: 'break' });
    await last;
    expect(events).toMatchObject([
      { type: 'down', ref, reason: 'error', error: { name: 'RangeError' } },
    ]);
  });

  test('may be a server, whose `handleInfo` receives the event', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, here, echo);
    const listening: Server = {
      init: () => [],
      handleCall: (_, state) => [state, state],
      handleCast: (message, state) => [...Object(state), ['cast', message]],
      handleInfo: (message, state) => [...Object(state), ['info', message]],
    };
    const watcher = await spawnOn(here, there, listening);
    here.node.cluster.actors.monitor(ref, watcher);
    watcher.send({ type: 'down' });
    await ref.stop();
    expect(await watcher.ask('x')).toMatchObject([
      ['cast', { type: 'down' }],
      ['info', { type: 'down', reason: 'stopped', ref: { id: ref.id } }],
    ]);
  });

  test('may be a reference, to an actor elsewhere', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, here, echo);
    const heard: unknown[] = [];
    const watcher = await spawnOn(here, there, (message: unknown) => heard.push(message));
    here.node.cluster.actors.monitor(ref, watcher);
    await ref.stop();
    await watcher.ask('x');
    expect(heard).toMatchObject([{ type: 'down', reason: 'stopped', ref: { id: ref.id } }, 'x']);
  });

  test('causes a dead letter if it is a reference to a node that is gone', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, here, echo);
    const watcher = await spawnOn(here, there, echo);
    here.node.cluster.actors.monitor(ref, watcher);
    await there.node.cluster.stop();
    await here.node.journal.waitForDown(there.id, 2_000);
    const letters: unknown[] = [];
    here.node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
    await ref.stop();
    await settled(here, here);
    expect(letters).toMatchObject([{ target: watcher.id, reason: 'node_down', message: 'down' }]);
  });

  test.each([
    [
      'throws',
      () => {
        throw new Error('from the handler');
      },
    ],
    ['rejects', () => Promise.reject(new Error('from the handler'))],
    [
      'throws as an actor',
      {
        send: () => {
          throw new Error('from the handler');
        },
      },
    ],
  ])('is reported when it %s, and the others are still notified', async (_, handler) => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, brittle);
    here.node.cluster.actors.monitor(ref, handler);
    const last = downOf(here, ref);
    ref.send({ type: 'finish' });
    expect((await last).reason).toBe('normal');
    expect(await here.node.journal.waitForEvent('observer.failed', 1_000)).toMatchObject({
      observer: 'monitor',
      error: { message: 'from the handler' },
    });
    expect(await (await spawnOn(here, there, echo)).ask('x')).toBe('x');
  });

  test('must be a function or an actor', async () => {
    const here = await startEnd('here');
    const ref = await spawnOn(here, here, echo);
    for (const handler of [undefined, null, 7, {}]) {
      const wrong = handler as unknown as () => void;
      expect(() => here.node.cluster.actors.monitor(ref, wrong)).toThrow(TypeError);
    }
    // Never called: the compiler is what is tested.
    const machine = setup({ types: { events: {} as { readonly type: 'other' } } }).createMachine(
      {},
    );
    // @ts-expect-error: it takes no event `down`
    const unfit = () => here.node.cluster.actors.monitor(ref, createActor(machine));
    expect(unfit).toBeTypeOf('function');
  });
});

describe('the observable `actors.down$(ref)`', () => {
  test('emits once and completes, for each subscriber', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, brittle);
    const down$ = here.node.cluster.actors.down$(ref);
    expectTypeOf(down$.subscribe).toBeFunction();
    expect(here.actors.node.outgoingMonitors.size).toBe(0);
    const seen: (Down | string)[] = [];
    const observer = {
      next: (down: Down) => seen.push(down),
      complete: () => seen.push('complete'),
    };
    down$.subscribe(observer);
    down$.subscribe(observer);
    expect(here.actors.node.outgoingMonitors.size).toBe(2);
    const last = downOf(here, ref);
    ref.send({ type: 'finish' });
    await last;
    const down = { ref, reason: 'normal' };
    expect(seen).toEqual([down, 'complete', down, 'complete']);
  });

  test('stops its monitor when the subscriber unsubscribes', async () => {
    const { here, there } = await startPair();
    const ref = await spawnOn(here, there, brittle);
    const seen: unknown[] = [];
    here.node.cluster.actors
      .down$(ref)
      .subscribe((down) => seen.push(down))
      .unsubscribe();
    expect(here.actors.node.outgoingMonitors.size).toBe(0);
    const last = downOf(here, ref);
    ref.send({ type: 'finish' });
    await last;
    expect(seen).toEqual([]);
  });

  test('emits the error ACTOR_LIMIT when `maxMonitors` is exceeded', async () => {
    const here = await startEnd('here', { limits: { maxMonitors: 1 } });
    const ref = await spawnOn(here, here, echo);
    const errors: unknown[] = [];
    const down$ = here.node.cluster.actors.down$(ref);
    down$.subscribe();
    down$.subscribe({ error: (error) => errors.push(error) });
    expect(errors).toMatchObject([{ code: 'ACTOR_LIMIT' }]);
  });
});

test('`maxMonitors` is 100,000 by default', () => {
  expect(LIMITS.maxMonitors).toBe(100_000);
});
