import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { assign, createActor, fromPromise, sendTo, setup } from 'xstate';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import type { Server } from '../../../src/actors/refs/behavior.ts';
import { reply } from '../../../src/actors/refs/reply.ts';
import {
  ActorEndedError,
  HandlerError,
  InvalidPayloadError,
} from '../../../src/errors/handlers.ts';
import { InvalidShardingOptionError, RequestTimeoutError } from '../../../src/errors/sharding.ts';
import { message } from '../../../src/sharding/client/message.ts';
import {
  type ActorHandlerOptions,
  actorHandler,
  type KeyBehavior,
} from '../../../src/sharding/keys/actor-handler.ts';
import type { KeyFailure } from '../../../src/sharding/keys/key-options.ts';
import type { HandlerContext, NotifyFailure } from '../../../src/sharding/requests/transport.ts';
import { failureOf, thrownBy } from '../failure-of.ts';
import { counter, type Event, setUp } from './actor-handler.fixtures.ts';

const read = message<undefined, number>('read');

describe('with `actorHandler`, the machine of a key', () => {
  test('has its own state, separate from those of other keys', async () => {
    const { client, ask, handler } = await setUp(() => counter);
    client.notifyKey('a', 'add', '{"by":2}');
    client.notifyKey('b', 'add', '{"by":5}');
    client.notifyKey('a', 'add', '{"by":3}');
    expect([await ask('a', 'read'), await ask('b', 'read'), await ask('a', 'who')]).toEqual([
      ...[5, 5, 'a'],
    ]);
    expect(await client.key('a').request(read)).toBe(5);
    expect(handler.size).toBe(2);
  });

  test('answers requests in arrival order', async () => {
    const { client } = await setUp(() => counter);
    const asked = Array.from({ length: 20 }, (_, index) => {
      client.notifyKey('a', 'add', `{"by":${index}}`);
      return client.key('a').request(read);
    });
    const sums = Array.from({ length: 20 }, (_, index) => (index * (index + 1)) / 2);
    expect(await Promise.all(asked)).toEqual(sums);
  });

  test('that fails rejects all pending requests, and the next message starts a new one', async () => {
    const { ask, clock } = await setUp(() => counter);
    await ask('a', 'read');
    const waiting = [failureOf(ask('a', 'never')), failureOf(ask('a', 'never'))];
    await clock.quiet();
    const broke = await failureOf(ask('a', 'break'));
    for (const failure of [broke, ...(await Promise.all(waiting))]) {
      expect(failure).toBeInstanceOf(ActorEndedError);
      expect(failure).toMatchObject({
        ...{ reason: 'failed', delivered: 'yes', message: 'The actor of the key failed: broken' },
        cause: { name: 'RangeError', message: 'broken' },
      });
    }
    expect(await ask('a', 'read')).toBe(0);
  });

  test('that ends rejects its pending requests, and is replaced', async () => {
    const { ask, clock, client } = await setUp(() => counter);
    client.notifyKey('a', 'add', '{"by":2}');
    const waiting = failureOf(ask('a', 'never'));
    await clock.quiet();
    client.notifyKey('a', 'finish');
    expect(await waiting).toMatchObject({
      ...{ code: 'ACTOR_ENDED', reason: 'stopped', delivered: 'yes' },
      message: 'The actor of the key ended',
    });
    expect(await ask('a', 'read')).toBe(0);
  });

  test.each([false, true])(
    'that finishes while messages are queued is replaced by a new one for the remaining messages; serial: %s',
    async (serial) => {
      const { client, ask } = await setUp(() => counter, { serial });
      for (let time = 0; time < 5; time += 1) client.notifyKey('a', 'finish');
      client.notifyKey('a', 'add', '{"by":2}');
      client.notifyKey('a', 'add', '{"by":3}');
      expect(await ask('a', 'read')).toBe(5);
    },
  );

  test('that throws in a delayed transition rejects its pending request, and is replaced', async () => {
    const { ask, clock } = await setUp(() => counter);
    const waiting = failureOf(ask('a', 'wait'));
    await clock.pass(1_000);
    expect(await waiting).toMatchObject({ reason: 'failed', cause: { message: 'broken' } });
    expect(await ask('a', 'read')).toBe(0);
  });

  test('ends after two minutes without a message', async () => {
    const { ask, clock, handler, client } = await setUp(() => counter);
    client.notifyKey('a', 'add', '{"by":2}');
    expect(await ask('a', 'read')).toBe(2);
    await clock.pass(110_000);
    expect(await ask('a', 'read')).toBe(2);
    await clock.pass(110_000);
    expect(await ask('a', 'read')).toBe(2);
    await clock.pass(150_000);
    expect([handler.size, clock.pending]).toEqual([0, 0]);
    expect(await ask('a', 'read')).toBe(0);
  });

  test('ends when it is the least recently used in a full cache', async () => {
    const { ask, handler, client } = await setUp(() => counter, { cacheSize: 2 });
    client.notifyKey('a', 'add', '{"by":2}');
    for (const key of ['a', 'b', 'c']) await ask(key, 'read');
    expect(handler.size).toBe(2);
    expect(await ask('a', 'read')).toBe(0);
  });

  test('ends when its handler is closed', async () => {
    const stopped: string[] = [];
    const machine = counter.provide({});
    const { ask, handler } = await setUp((key) => {
      const actor = createActor(machine, { input: { key } });
      actor.subscribe({ complete: () => stopped.push(key) });
      return actor;
    });
    expect(await ask('a', 'who')).toBe('a');
    await handler.close();
    expect(stopped).toEqual(['a']);
  });

  test('whose answer is not JSON-serializable fails that request', async () => {
    const { ask } = await setUp(() => counter);
    const failure = await failureOf(ask('a', 'odd'));
    expect(failure).toBeInstanceOf(InvalidPayloadError);
    expect(failure).toMatchObject({ of: 'output', delivered: 'yes', type: 'odd' });
    expect(await ask('a', 'read')).toBe(0);
  });

  test('that has no transition for a request rejects it at once, and keeps running', async () => {
    const { client, ask } = await setUp(() => counter);
    client.notifyKey('a', 'add', '{"by":2}');
    const failure = await failureOf(ask('a', 'unknown'));
    expect(failure).toBeInstanceOf(HandlerError);
    expect(failure).toMatchObject({
      ...{ delivered: 'no', retryable: true },
      cause: { message: 'the machine has no transition for "unknown" in its state "working"' },
    });
    expect(await ask('a', 'read')).toBe(2);
  });

  test('that does not answer fails only that request', async () => {
    const { client, ask, clock } = await setUp(() => counter);
    const failed = failureOf(client.requestKey('a', 'never', '', { timeoutMs: 100 }));
    await clock.pass(100);
    expect(await failed).toBeInstanceOf(RequestTimeoutError);
    expect(await ask('a', 'read')).toBe(0);
  });

  test('can store `replyTo` and answer later, after an invoked promise has resolved', async () => {
    const lookUp = setup({
      types: { events: {} as { readonly type: 'find'; readonly replyTo: ReplyTo<string> } },
      actors: { find: fromPromise(async () => 'found') },
    }).createMachine({
      initial: 'idle',
      context: { replyTo: null as ReplyTo<string> | null },
      states: {
        idle: {
          on: {
            find: { target: 'busy', actions: assign({ replyTo: ({ event }) => event.replyTo }) },
          },
        },
        busy: {
          invoke: {
            src: 'find',
            onDone: {
              target: 'idle',
              actions: sendTo(
                ({ context }) => context.replyTo as ReplyTo<string>,
                ({ event }) => event.output as never,
              ),
            },
          },
        },
      },
    });
    const { ask } = await setUp(() => lookUp);
    expect([await ask('a', 'find'), await ask('a', 'find')]).toEqual(['found', 'found']);
  });
});

test('timers of an actor at 50 and at 100 ms fire 20 and 10 times in a second', async () => {
  const ticking = setup({
    types: { context: {} as { readonly quick: number; readonly slow: number } },
    actions: {
      countQuick: assign({ quick: ({ context }) => context.quick + 1 }),
      countSlow: assign({ slow: ({ context }) => context.slow + 1 }),
      tell: reply(({ context }) => context),
    },
  }).createMachine({
    context: { quick: 0, slow: 0 },
    type: 'parallel',
    states: {
      quick: {
        initial: 'on',
        states: { on: { after: { 50: { target: 'on', reenter: true, actions: 'countQuick' } } } },
      },
      slow: {
        initial: 'on',
        states: { on: { after: { 100: { target: 'on', reenter: true, actions: 'countSlow' } } } },
      },
    },
    on: { read: { actions: 'tell' } },
  });
  const { ask, clock, handler } = await setUp(() => ticking);
  await ask('a', 'read');
  await clock.pass(1_000);
  expect(await ask('a', 'read')).toEqual({ quick: 20, slow: 10 });
  await handler.close();
  // Let the timeouts of the earlier requests pass.
  await clock.pass(6_000);
  expect(clock.pending).toBe(0);
});

test('a request of an actor to its own key times out, and the actor continues', async () => {
  const server: Server<number, { readonly type: string }> = {
    init: () => 0,
    handleCall: async ({ type }, count) => {
      if (type === 'self') {
        const failure = await failureOf(made.client.requestKey('a', 'read', '', { timeoutMs: 50 }));
        return [failure instanceof RequestTimeoutError, count + 1];
      }
      return [count, count];
    },
    handleCast: (_message, count) => count,
  };
  const made = await setUp(() => server as Server);
  const asked = made.ask('a', 'self');
  await made.clock.pass(60);
  expect([await asked, await made.ask('a', 'read')]).toEqual([true, 1]);
});

test('a server with a schema also gets SELF_REQUEST when it asks its own key', async () => {
  const server: Server<null, { readonly context: HandlerContext }> = {
    init: () => null,
    handleCall: async ({ context }) => {
      const asked = made.client.requestKey('a', 'read', '', { within: context });
      return [Reflect.get(Object(await failureOf(asked)), 'code'), null];
    },
    handleCast: () => null,
  };
  const made = await setUp(() => server as Server, {
    schema: v.object({ context: v.any() }),
    toEvent: (_, context) => ({ context }),
  });
  expect(await made.ask('a', 'read')).toBe('SELF_REQUEST');
});

describe('`actorHandler` with behaviors other than machines:', () => {
  test('a server handles one message at a time, and passes its state on to the next', async () => {
    const server: Server<number, { readonly type: string }, { readonly by: number }> = {
      init: async () => 10,
      handleCall: async ({ type }, state) => {
        if (type === 'break') throw new RangeError('broken');
        return [state, state];
      },
      handleCast: async ({ by }, state) => state + by,
    };
    const { client, ask } = await setUp(() => server as Server);
    client.notifyKey('a', 'add', '{"by":2}');
    expect(await ask('a', 'read')).toBe(12);
    const failure = await failureOf(ask('a', 'break'));
    expect(failure).toBeInstanceOf(HandlerError);
    expect(failure).toMatchObject({ cause: { message: 'broken' }, delivered: 'yes' });
    expect(await ask('a', 'read')).toBe(10);
  });

  test('a server that fails to start rejects the pending request', async () => {
    let starts = 0;
    const server: Server<number> = {
      init: () => {
        starts += 1;
        if (starts === 1) throw new RangeError('no disk');
        return 7;
      },
      handleCall: (_message, state) => [state, state],
      handleCast: (_message, state) => state,
    };
    const { ask } = await setUp(() => server as Server);
    expect(await failureOf(ask('a', 'read'))).toMatchObject({
      ...{ code: 'ACTOR_ENDED', reason: 'failed', message: 'The actor of the key failed: no disk' },
      ...{ delivered: 'no', retryable: true },
    });
    expect(await ask('a', 'read')).toBe(7);
  });

  test('a function answers with its return value, and bytes are passed unchanged', async () => {
    const { ask, client } = await setUp((key) => async (event) => {
      const { type } = event as Event;
      if (type === 'break') throw new RangeError('broken');
      return type === 'read' ? Buffer.from('raw') : { key, event };
    });
    expect(Buffer.from(await client.requestKey('a', 'read')).toString()).toBe('raw');
    expect(await ask('a', 'add', { by: 2 })).toEqual({ key: 'a', event: { type: 'add', by: 2 } });
    expect(await ask('a', 'list', [1])).toEqual({ key: 'a', event: { type: 'list', data: [1] } });
    expect(await failureOf(ask('a', 'break'))).toMatchObject({ cause: { message: 'broken' } });
  });

  test('the signal of a function is aborted when the request times out', async () => {
    const signals: (AbortSignal | undefined)[] = [];
    const { client, clock } = await setUp(() => (_event, replyTo) => {
      signals.push(replyTo?.signal);
      expect(replyTo?.timeoutMs).toBe(100);
      return new Promise(() => {});
    });
    const failed = failureOf(client.requestKey('a', 'ask', '', { timeoutMs: 100 }));
    await clock.pass(100);
    await failed;
    expect(signals.map((signal) => signal?.aborted)).toEqual([true]);
  });

  test('a behavior may be resolved asynchronously', async () => {
    const { ask } = await setUp(async () => counter);
    expect(await ask('a', 'who')).toBe('a');
  });

  test('a value that is not a behavior is refused', async () => {
    const { ask } = await setUp(() => JSON.parse('{}'));
    expect(await failureOf(ask('a', 'read'))).toBeInstanceOf(InvalidShardingOptionError);
  });
});

describe('after an eviction or a failure, the next actor of a key starts only when the previous one', () => {
  /**
   * Returns a factory for servers that log their work. Each cast takes the time given in its `ms`.
   */
  function slowServer(log: string[], wait: (ms: number) => Promise<void>) {
    let starts = 0;
    return (): KeyBehavior => {
      starts += 1;
      const name = `server ${starts}`;
      const server: Server<string, { readonly type: string }, { readonly ms: number }> = {
        init: () => {
          log.push(`${name} begins`);
          return name;
        },
        handleCall: async ({ type }, state) => {
          if (type === 'break') throw new RangeError('broken');
          if (type === 'work') await wait(200);
          log.push(`${name} did ${type}`);
          return [state, state];
        },
        handleCast: async ({ ms }, state) => {
          await wait(ms);
          log.push(`${name} took ${ms}`);
          return state;
        },
        terminate: async () => {
          await wait(50);
          log.push(`${name} ends`);
        },
      };
      return server as Server;
    };
  }

  async function serving() {
    const log: string[] = [];
    const wait = (ms: number) => new Promise<void>((resolve) => made.clock.setTimeout(resolve, ms));
    const begin = slowServer(log, wait);
    const made = await setUp((key) => (key === 'a' ? begin() : () => key), { cacheSize: 1 });
    return { ...made, log };
  }

  test('has processed its queued messages and has terminated', async () => {
    const { client, ask, clock, log } = await serving();
    client.notifyKey('a', 'store', '{"ms":100}');
    client.notifyKey('a', 'store', '{"ms":110}');
    await clock.quiet();
    await ask('b', 'push out');
    const next = ask('a', 'read');
    await clock.pass(1_000);
    expect(await next).toBe('server 2');
    expect(log).toEqual([
      ...['server 1 begins', 'server 1 took 100', 'server 1 took 110', 'server 1 ends'],
      ...['server 2 begins', 'server 2 did read'],
    ]);
  });

  test('has finished a request that had timed out', async () => {
    const { client, ask, clock, log } = await serving();
    const failed = failureOf(client.requestKey('a', 'work', '', { timeoutMs: 100 }));
    await clock.pass(100);
    expect(await failed).toBeInstanceOf(RequestTimeoutError);
    await ask('b', 'push out');
    const next = ask('a', 'read');
    await clock.pass(1_000);
    expect(await next).toBe('server 2');
    expect(log.slice(0, 4)).toEqual([
      ...['server 1 begins', 'server 1 did work', 'server 1 ends', 'server 2 begins'],
    ]);
  });

  test('has terminated, if it had failed', async () => {
    const { ask, clock, log } = await serving();
    expect(await failureOf(ask('a', 'break'))).toMatchObject({ cause: { message: 'broken' } });
    const next = ask('a', 'read');
    await clock.pass(1_000);
    expect(await next).toBe('server 2');
    expect(log.slice(0, 3)).toEqual(['server 1 begins', 'server 1 ends', 'server 2 begins']);
  });

  test('has had 30 s to finish, if it is still busy then', async () => {
    const { client, ask, clock, log } = await serving();
    client.notifyKey('a', 'store', '{"ms":1000000}');
    await clock.quiet();
    await ask('b', 'push out');
    await clock.pass(29_000);
    const next = ask('a', 'read');
    await clock.pass(990);
    expect(log).toEqual(['server 1 begins']);
    await clock.pass(100);
    expect(await next).toBe('server 2');
    await clock.pass(1_000_000);
    expect(clock.pending).toBe(0);
  });

  test('has returned, if it is a function', async () => {
    const log: string[] = [];
    const made = await setUp(
      (key) => {
        log.push(`+${key}`);
        return async (event) => {
          if ((event as Event).type !== 'wait') return key;
          await new Promise<void>((resolve) => made.clock.setTimeout(resolve, 100));
          log.push(`${key} waited`);
          return;
        };
      },
      { cacheSize: 1 },
    );
    made.client.notifyKey('a', 'wait');
    await made.clock.quiet();
    await made.ask('b', 'read');
    const next = made.ask('a', 'read');
    await made.clock.pass(100);
    expect([await next, log]).toEqual(['a', ['+a', '+b', 'a waited', '+a']]);
  });
});

describe('the options of `actorHandler`:', () => {
  test('`input` sets the input of an actor, and `toEvent` maps a message to an event', async () => {
    const { client } = await setUp(() => counter, {
      input: (key) => ({ key: `the ${key}` }),
      toEvent: ({ type }) => ({ type: type.toLowerCase() }),
    });
    expect(Buffer.from(await client.requestKey('a', 'WHO', 'no JSON')).toString()).toBe('"the a"');
  });

  test('a message that fails `schema` is refused, and does not reach the actor', async () => {
    const event = v.object({ type: v.string(), by: v.optional(v.number()) });
    const { ask, client, clock } = await setUp(() => counter, { schema: event });
    const failures: NotifyFailure[] = [];
    client.failures$.subscribe((failure) => failures.push(failure));
    expect(await failureOf(ask('a', 'add', { by: 'x' }))).toMatchObject({
      ...{ code: 'INVALID_PAYLOAD', of: 'input', delivered: 'no' },
      problem: 'by: Invalid type: Expected number but received "x"',
    });
    client.notifyKey('a', 'add', '{"by":"x"}');
    await clock.quiet();
    expect(failures).toMatchObject([
      { type: 'add', error: { code: 'INVALID_PAYLOAD', of: 'input', delivered: 'no' } },
    ]);
    expect(await ask('a', 'read')).toBe(0);
  });

  test('a request that is cancelled during `toEvent` does not reach the actor', async () => {
    const seen: string[] = [];
    const controller = new AbortController();
    const { client, clock } = await setUp(() => (event) => void seen.push((event as Event).type), {
      toEvent: ({ type }) => {
        controller.abort();
        return { type };
      },
    });
    const asked = client.requestKey('a', 'read', '', { signal: controller.signal });
    expect(await failureOf(asked)).toMatchObject({ code: 'REQUEST_CANCELLED' });
    await clock.quiet();
    expect(seen).toEqual([]);
  });

  test('a notify or a request to a machine is refused if `toEvent` does not return an event', async () => {
    const { client, clock } = await setUp(() => counter, { toEvent: () => 'no event' });
    const failures: NotifyFailure[] = [];
    client.failures$.subscribe((failure) => failures.push(failure));
    client.notifyKey('a', 'read');
    await clock.quiet();
    const refused = {
      code: 'INVALID_PAYLOAD',
      problem: 'the message is not an event',
      delivered: 'no',
    };
    expect(failures).toMatchObject([{ error: refused }]);
    expect(await failureOf(client.requestKey('a', 'read'))).toMatchObject(refused);
  });

  test('without `toEvent`, data that is not JSON is refused', async () => {
    const { client } = await setUp(() => counter);
    expect(await failureOf(client.requestKey('a', 'read', '{'))).toMatchObject({
      ...{
        code: 'INVALID_PAYLOAD',
        of: 'input',
        delivered: 'no',
        problem: 'the data is not valid JSON',
      },
    });
  });

  test.each<readonly [ActorHandlerOptions | object, string]>([
    [{ idle: 5 }, 'unknown option "idle"'],
    [{ schema: {} }, 'schema must implement Standard Schema v1'],
    [{ cacheSize: undefined }, 'needs the option `cacheSize`'],
    [{ cacheSize: -1 }, 'cacheSize must be'],
  ])('the invalid options %o are refused', (options, text) => {
    expect(
      thrownBy(() => actorHandler(() => counter, { cacheSize: 1_024, ...options })),
    ).toMatchObject({
      message: expect.stringContaining(text),
    });
  });
});

test('a notify that crashes a machine is emitted on `failures$`, and a failed `handleCast` of a server goes to `onError`', async () => {
  const failed: KeyFailure[] = [];
  const options: Partial<ActorHandlerOptions> = { onError: (failure) => failed.push(failure) };
  const machines = await setUp(() => counter, options);
  const failures: NotifyFailure[] = [];
  machines.client.failures$.subscribe((failure) => failures.push(failure));
  machines.client.notifyKey('a', 'break');
  await machines.clock.quiet();
  expect(failures).toMatchObject([
    { type: 'break', error: { code: 'HANDLER_FAILED', cause: { message: 'broken' } } },
  ]);
  const server: Server<number> = {
    init: () => 0,
    handleCall: (_message, state) => [state, state],
    handleCast: () => Promise.reject(new RangeError('lost')),
  };
  const servers = await setUp(() => server as Server, options);
  servers.client.notifyKey('a', 'add');
  await servers.clock.quiet();
  expect(failed).toMatchObject([{ key: 'a', error: { message: 'lost' } }]);
  expect(await servers.ask('a', 'read')).toBe(0);
});
