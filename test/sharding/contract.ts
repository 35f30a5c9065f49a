import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach, describe, expect, test } from 'vitest';
import type { Delivered } from '../../src/errors/actors.ts';
import {
  HandlerError,
  HandlerTimeoutError,
  KeyRequiredError,
  MissingKeyHeaderError,
  SelfRequestError,
} from '../../src/errors/handlers.ts';
import {
  EnvelopeExpiredError,
  NoShardSubscriberError,
  PayloadTooLargeError,
  RequestCancelledError,
  RequestTimeoutError,
  ReservedHeaderError,
  type ShardingError,
  ShardOverloadedError,
  TransportClosedError,
} from '../../src/errors/sharding.ts';
import type { Clock } from '../../src/ports.ts';
import { Envelope, type EnvelopeInit } from '../../src/sharding/envelope/envelope.ts';
import { keyHandler } from '../../src/sharding/keys/key-handler.ts';
import type {
  CarriedTransport,
  TransportOptions,
} from '../../src/sharding/requests/carried-transport.ts';
import type {
  HandlerContext,
  NotifyFailure,
  RequestOutcome,
  ServerHandler,
  Subscription,
} from '../../src/sharding/requests/transport.ts';
import { failureOf, shardingFailureOf, thrownBy } from './failure-of.ts';

/** The transports of the client and of the handlers, and a virtual time for both. */
export interface CarrierWorld {
  /**
   * `near` is the client's transport, and `far` that of the handlers. They may be the same object.
   */
  readonly near: CarriedTransport;
  readonly far: CarriedTransport;
  readonly clock: Clock;
  /** Advances the virtual time, and runs everything that becomes due. */
  pass(ms: number): Promise<void>;
  /** Waits for a condition, without a timeout. */
  until(condition: () => boolean): Promise<void>;
  dispose(): Promise<void>;
}

export type MakeWorld = (options: TransportOptions) => Promise<CarrierWorld>;

/** Requirements for every transport, with any carrier. */
export function transportContract(name: string, makeWorld: MakeWorld): void {
  const worlds: CarrierWorld[] = [];

  async function open(options: TransportOptions = {}): Promise<CarrierWorld> {
    const world = await makeWorld(options);
    worlds.push(world);
    return world;
  }

  afterEach(async () => {
    for (const { near, far, dispose } of worlds.splice(0)) {
      await Promise.all([near.close({ timeoutMs: 0 }), far.close({ timeoutMs: 0 })]);
      expect([near.load().pending, far.load().pending]).toEqual([0, 0]);
      expect([near.load().waiting, far.load().waiting]).toEqual([0, 0]);
      await dispose();
    }
  });

  async function serving(handler: ServerHandler, options: TransportOptions = {}) {
    const world = await open(options);
    const subscription = await world.far.subscribeShard(7, handler);
    const ask = (init: Partial<EnvelopeInit> = {}, how = {}) =>
      world.near.request(envelope(world, init), how);
    return { ...world, subscription, ask };
  }

  function envelope({ clock }: CarrierWorld, init: Partial<EnvelopeInit> = {}): Envelope {
    return new Envelope({ shard: 7, type: 'echo', ...init }, clock);
  }

  describe(`over ${name}, a request`, () => {
    test('reaches the handler intact, and its answer comes back', async () => {
      const seen: Envelope[] = [];
      const { ask } = await serving((request) => {
        seen.push(request);
        return Uint8Array.of(...request.data).reverse();
      });
      const headers = { 'trace-id': 'abc', 'x-clstr-key': 'ключ', 'Two words': ' a:b\n' };
      expect([...(await ask({ data: Uint8Array.of(1, 2, 255), headers }))]).toEqual([255, 2, 1]);
      expect(seen).toHaveLength(1);
      expect(seen[0]).toMatchObject({ shard: 7, type: 'echo', ttlMs: 0, createdAtMs: 0 });
      expect([...(seen[0]?.data ?? [])]).toEqual([1, 2, 255]);
      expect({ ...seen[0]?.headers }).toEqual(headers);
    });

    test.each([
      ['nothing', () => undefined, ''],
      ['a promise of nothing', async () => {}, ''],
      ['text', () => 'žluť', 'žluť'],
      ['a promise of text', async () => 'later', 'later'],
      ['bytes', () => Uint8Array.of(0x61), 'a'],
    ])(
      'gets the matching bytes as its answer when the handler returns %s',
      async (_name, handler: ServerHandler, text) => {
        const { ask } = await serving(handler);
        expect(Buffer.from(await ask()).toString()).toBe(text);
      },
    );

    test('does not pass an async context that one request has entered to the next', async () => {
      const user = new AsyncLocalStorage<string>();
      const seen: unknown[] = [];
      const { ask } = await serving(() => {
        seen.push(user.getStore());
        user.enterWith('ann');
        return 'x';
      });
      await Promise.all([ask(), ask(), ask()]);
      expect(seen).toEqual([undefined, undefined, undefined]);
    });

    test('runs in no async context of the code that opened the transport or sent the request', async () => {
      const user = new AsyncLocalStorage<string>();
      const seen: unknown[] = [];
      const see = async (_request: Envelope, { signal }: HandlerContext) => {
        signal.addEventListener('abort', () => seen.push(['aborted', user.getStore()]));
        seen.push(user.getStore());
        await null;
        return seen.length < 3 ? 'x' : new Promise<undefined>(() => {});
      };
      const { ask, until } = await user.run('ann', () => serving(see));
      for (const name of ['bob', 'cid']) await user.run(name, () => ask());
      const controller = new AbortController();
      const { signal } = controller;
      const cancelled = user.run('dan', () => failureOf(ask({}, { signal })));
      await until(() => seen.length === 3);
      controller.abort();
      await cancelled;
      await until(() => seen.length === 4);
      expect(seen).toEqual([undefined, undefined, undefined, ['aborted', undefined]]);
    });

    test('and its answer may each be up to 4 MiB, and larger ones fail with `PAYLOAD_TOO_LARGE`', async () => {
      const { ask } = await serving(({ data }) => (data.length === 1 ? big(1) : data));
      const echoed = await ask({ data: big(0) });
      expect(echoed).toHaveLength(4_194_304);
      expect(Buffer.from(echoed).equals(big(0))).toBe(true);
      expect(await failureOf(ask({ data: big(1) }))).toMatchObject({
        ...{ code: 'PAYLOAD_TOO_LARGE', of: 'request', bytes: 4_194_305, delivered: 'no' },
      });
      const failure = await failureOf(ask({ data: 'x' }));
      expect(failure).toBeInstanceOf(PayloadTooLargeError);
      expect(failure).toMatchObject({ of: 'answer', bytes: 4_194_305, delivered: 'yes' });
    });

    test('and its answer are unaffected if their buffers are mutated after sending', async () => {
      const answers = [Buffer.from('given')];
      const { ask } = await serving(async ({ data }) => {
        const text = Buffer.from(data).toString();
        return text === 'sent' ? answers[0] : text;
      });
      const data = Buffer.from('sent');
      const answered = ask({ data });
      data.write('gone');
      const answer = await answered;
      answers[0]?.write('GONE!');
      expect(Buffer.from(answer).toString()).toBe('given');
    });

    test('goes to one of several subscribers', async () => {
      const handled: string[] = [];
      const { far, ask } = await serving(() => void handled.push('a'));
      await far.subscribeShard(7, () => void handled.push('b'));
      for (let i = 0; i < 10; i += 1) await ask();
      expect(handled).toHaveLength(10);
    });

    test('gets its own answer while 199 others are in flight', async () => {
      const { ask } = await serving(async ({ data }) => data);
      const asked = Array.from({ length: 200 }, (_, index) => ask({ data: `${index}` }));
      const answers = (await Promise.all(asked)).map((data) => Number(Buffer.from(data)));
      expect(answers).toEqual(Array.from({ length: 200 }, (_, index) => index));
    });
  });

  describe(`over ${name}, a failure`, () => {
    test('of the handler reaches the caller with its message, name and code', async () => {
      const { ask } = await serving(() => {
        throw Object.assign(new RangeError('too far'), { code: 'E_FAR' });
      });
      const failure = await shardingFailureOf(ask());
      expect(failure).toBeInstanceOf(HandlerError);
      expect(failure).toMatchObject({
        ...{ shard: 7, delivered: 'yes', retryable: false },
        message: 'The handler of shard 7 failed: too far',
        cause: { name: 'RangeError', message: 'too far', code: 'E_FAR' },
      });
    });

    test.each([
      ['a promise that rejects', async () => Promise.reject(new Error('later')), 'later'],
      ['no error', () => Promise.reject('just text'), 'just text'],
      ['nothing', () => Promise.reject(), 'undefined'],
      [
        'what has no text',
        () => Promise.reject(Object.create(null)),
        'a value without a message was thrown',
      ],
    ])(
      'reaches the caller with a message even if the handler throws or rejects with an unusual value (%s)',
      async (_name, handler: ServerHandler, message) => {
        const { ask } = await serving(handler);
        expect(await shardingFailureOf(ask())).toMatchObject({
          message: `The handler of shard 7 failed: ${message}`,
        });
      },
    );

    test('with an error of this package keeps its class, `delivered` and `retryable` on the caller’s side', async () => {
      const thrown: readonly (readonly [ShardingError, Delivered, boolean])[] = [
        [new TransportClosedError(), 'no', false],
        [new NoShardSubscriberError(7), 'no', true],
        [new EnvelopeExpiredError(7), 'no', true],
        [new ReservedHeaderError('x-clstr-a'), 'no', false],
        [new HandlerTimeoutError(7, 100), 'yes', true],
        [new KeyRequiredError(), 'no', false],
        [new MissingKeyHeaderError(), 'no', false],
      ];
      const { ask } = await serving(({ data }) => {
        throw thrown[Number(Buffer.from(data))]?.[0];
      });
      for (const [index, [error, delivered, retryable]] of thrown.entries()) {
        const failure = await shardingFailureOf(ask({ data: `${index}` }));
        expect(failure).not.toBe(error);
        expect(failure.constructor).toBe(error.constructor);
        expect(failure).toMatchObject({ delivered, retryable, message: error.message });
      }
    });

    test('of a nested request is reported as a HandlerError with `delivered: yes`, because the outer handler ran', async () => {
      const { ask } = await serving(({ type }) => (type === 'inner' ? 'x' : ask({ shard: 8 })));
      const failure = await shardingFailureOf(ask());
      expect(failure).toBeInstanceOf(HandlerError);
      expect(failure).toMatchObject({ delivered: 'yes', shard: 7 });
      expect(failure.cause).toBeInstanceOf(NoShardSubscriberError);
      expect(failure.cause).toMatchObject({ delivered: 'no', shard: 8, retryable: true });
    });

    test('of a notify that the handler tries to send is reported as a HandlerError with `delivered: yes`', async () => {
      const world = await open();
      await world.far.subscribeShard(7, () => {
        world.far.notify(new Envelope({ shard: 8, type: 'echo', headers: { 'x-clstr-a': 'b' } }));
      });
      const failure = await shardingFailureOf(world.near.request(envelope(world)));
      expect(failure).toBeInstanceOf(HandlerError);
      expect(failure).toMatchObject({ delivered: 'yes', shard: 7 });
      expect(failure.cause).toBeInstanceOf(ReservedHeaderError);
    });

    test('is reported at once when the shard has no subscriber, or has lost it', async () => {
      const { ask, subscription } = await serving(() => 'x');
      const failure = await failureOf(ask({ shard: 8 }));
      expect(failure).toBeInstanceOf(NoShardSubscriberError);
      expect(failure).toMatchObject({ shard: 8, delivered: 'no', retryable: true });
      await ask();
      await subscription.unsubscribe();
      await subscription.unsubscribe();
      expect(await failureOf(ask())).toBeInstanceOf(NoShardSubscriberError);
    });
  });

  describe(`over ${name}, envelopes are checked:`, () => {
    test.each(['x-clstr-trace', 'X-Clstr-Key', 'X-CLSTR-'])(
      'the header %s is refused before any handler runs',
      async (header) => {
        const handled: string[] = [];
        const { ask } = await serving(({ type }) => void handled.push(type));
        const failure = await failureOf(ask({ headers: { [header]: 'x' } }));
        expect(failure).toBeInstanceOf(ReservedHeaderError);
        expect(failure).toMatchObject({ header, delivered: 'no' });
        expect(handled).toEqual([]);
      },
    );

    test('an expired envelope is refused, and no handler runs', async () => {
      const handled: string[] = [];
      const world = await serving(({ type }) => void handled.push(type));
      const createdAtMs = world.clock.wallNow() - 1_000;
      const failure = await failureOf(world.ask({ ttlMs: 500, createdAtMs }));
      expect(failure).toBeInstanceOf(EnvelopeExpiredError);
      expect(failure).toMatchObject({ shard: 7, delivered: 'no' });
      expect(handled).toEqual([]);
    });

    test('the receiver gets the time that is left of the TTL, counted from `createdAtMs` or else from the send', async () => {
      const ttls: number[] = [];
      const { ask, clock } = await serving((request) => {
        expect(request.expired()).toBe(false);
        ttls.push(request.ttlMs, request.ttl());
      });
      await ask({ ttlMs: 60_000 });
      await ask({ ttlMs: 60_000, createdAtMs: clock.wallNow() - 40_000 });
      const [whole = 0, wholeLeft = 0, part = 0, partLeft = 0] = ttls;
      for (const ms of [whole, wholeLeft]) expect(ms).toSatisfy(between(58_000, 60_001));
      for (const ms of [part, partLeft]) expect(ms).toSatisfy(between(18_000, 20_001));
    });

    test('the receiver sees the `createdAtMs` that the sender has set', async () => {
      const seen: Envelope[] = [];
      const { ask, near, clock } = await serving((request) => void seen.push(request));
      const anHourAgo = clock.wallNow() - 3_600_000;
      for (const data of ['', 'x'.repeat(2_000_000)]) {
        await ask({ createdAtMs: anHourAgo, data });
        await ask({ createdAtMs: anHourAgo, ttlMs: 4_000_000, data, headers: { a: 'b' } });
      }
      expect(seen.map(({ createdAtMs }) => createdAtMs)).toEqual(Array(4).fill(anHourAgo));
      expect(seen[1]?.ttl()).toSatisfy(between(300_000, 400_001));
      expect({ ...seen[1]?.headers }).toEqual({ a: 'b' });
      await near.request({ shard: 7, type: 'plain', createdAtMs: anHourAgo });
      expect(seen[4]).toMatchObject({ type: 'plain', createdAtMs: anHourAgo });
    });

    test('a nested request that leads back to a serial key that is waiting for it fails with `SelfRequestError`', async () => {
      const world = await open();
      /** Sends each message on to the next key in its data. */
      const forward = (transport: CarriedTransport) =>
        keyHandler(
          () =>
            async ({ data }, within) => {
              const [next, ...others] = JSON.parse(Buffer.from(data).toString());
              if (next === undefined) return 'end';
              const headers = { 'x-clstr-key': next };
              const shard = next === 'b' ? 8 : 7;
              const init = { shard, headers, data: JSON.stringify(others) };
              return transport.request(envelope(world, init), { within });
            },
          { serial: true },
        );
      await world.far.subscribeShard(7, forward(world.far));
      await world.near.subscribeShard(8, forward(world.near));
      const ask = (...path: readonly string[]) => {
        const init = { data: JSON.stringify(path), headers: { 'x-clstr-key': 'a' } };
        return world.near.request(envelope(world, init));
      };
      for (const path of [
        ['b', 'a'],
        ['b', 'c', 'b'],
        ['c', 'b', 'a'],
      ]) {
        let cause: unknown = await failureOf(ask(...path));
        while (cause instanceof HandlerError) cause = cause.cause;
        expect(cause).toBeInstanceOf(SelfRequestError);
      }
      expect(Buffer.from(await ask('b', 'c')).toString()).toBe('end');
    });

    test('65 headers, or too long a type, are refused', async () => {
      const { ask } = await serving(() => 'x');
      const headers = Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`h${i}`, '']));
      const reason = 'there are 65 headers, and the limit is 64';
      expect(await failureOf(ask({ headers }))).toMatchObject({ code: 'INVALID_ENVELOPE', reason });
      const long = failureOf(ask({ type: 'x'.repeat(256) }));
      expect(await long).toMatchObject({ code: 'INVALID_ENVELOPE', delivered: 'no' });
    });
  });

  describe(`over ${name}, the timeout`, () => {
    test('of a handler fails the request and aborts the handler', async () => {
      const contexts: HandlerContext[] = [];
      const handler: ServerHandler = (_request, context) => {
        contexts.push(context);
        return aborted(context);
      };
      const { ask, pass } = await serving(handler, { handlerTimeoutMs: 80 });
      const failed = failureOf(ask());
      await pass(120);
      const failure = await failed;
      expect(failure).toBeInstanceOf(HandlerTimeoutError);
      expect(failure).toMatchObject({
        ...{ shard: 7, timeoutMs: 80, delivered: 'yes', retryable: true },
      });
      expect(contexts[0]?.signal.reason).toBeInstanceOf(HandlerTimeoutError);
    });

    test('of a requester fails the request and aborts the handler', async () => {
      const contexts: HandlerContext[] = [];
      const { ask, pass, until } = await serving((_request, context) => {
        contexts.push(context);
        return aborted(context);
      });
      const failed = failureOf(ask({}, { timeoutMs: 80 }));
      await until(() => contexts.length === 1);
      expect(contexts[0]?.remainingMs()).toSatisfy(between(0, 81));
      await pass(120);
      const failure = await failed;
      expect(failure).toBeInstanceOf(RequestTimeoutError);
      expect(failure).toMatchObject({ shard: 7, timeoutMs: 80, delivered: 'maybe' });
      await until(() => contexts[0]?.signal.aborted === true);
    });

    test('of a handler also applies to its nested requests, which end with it', async () => {
      const inner: HandlerContext[] = [];
      const innerFailures: unknown[] = [];
      const world = await serving(async ({ type }, context) => {
        if (type === 'inner') {
          inner.push(context);
          return aborted(context);
        }
        const asked = world.far.request(envelope(world, { type: 'inner' }), { within: context });
        innerFailures.push(await failureOf(asked));
      });
      const controller = new AbortController();
      const failed = failureOf(world.ask({}, { signal: controller.signal, timeoutMs: 1_000 }));
      await world.until(() => inner.length === 1);
      expect(inner[0]?.remainingMs()).toSatisfy(between(0, 1_001));
      controller.abort();
      expect(await failed).toBeInstanceOf(RequestCancelledError);
      await world.until(() => inner[0]?.signal.aborted === true && innerFailures.length === 1);
      expect(innerFailures[0]).toBeInstanceOf(RequestCancelledError);
    });

    test('of a request is limited by the TTL of its envelope', async () => {
      const { ask, pass } = await serving((_request, context) => aborted(context));
      const failed = failureOf(ask({ ttlMs: 80 }));
      await pass(120);
      expect(await failed).toBeInstanceOf(RequestTimeoutError);
    });

    test.each([0, -1, Number.NaN])('`timeoutMs` is refused if it is %s', async (timeoutMs) => {
      const { ask } = await serving(() => 'x');
      expect(await failureOf(ask({}, { timeoutMs }))).toMatchObject({
        code: 'INVALID_SHARDING_OPTION',
      });
    });

    test('of a request does not let its late answer reach the next request', async () => {
      const late = new Gate();
      const { near, ask, pass, until } = await serving(async ({ type }) => {
        if (type === 'late') await late.opened;
        return type;
      });
      const failed = failureOf(ask({ type: 'late' }, { timeoutMs: 50 }));
      await pass(90);
      expect(await failed).toBeInstanceOf(RequestTimeoutError);
      late.open();
      expect(Buffer.from(await ask({ type: 'next' })).toString()).toBe('next');
      await until(() => near.load().pending === 0);
    });
  });

  describe(`over ${name}, a signal`, () => {
    test('that is already aborted keeps the request from being sent', async () => {
      const handled: string[] = [];
      const { ask } = await serving(({ type }) => void handled.push(type));
      const failure = await failureOf(ask({}, { signal: AbortSignal.abort('why') }));
      expect(failure).toBeInstanceOf(RequestCancelledError);
      expect(failure).toMatchObject({ delivered: 'no', cause: 'why', shard: 7 });
      await ask({ type: 'next' });
      expect(handled).toEqual(['next']);
    });

    test('cancels the request, and the handler is notified', async () => {
      const contexts: HandlerContext[] = [];
      const { ask, until } = await serving((_request, context) => {
        contexts.push(context);
        return aborted(context);
      });
      const controller = new AbortController();
      const failed = failureOf(ask({}, { signal: controller.signal }));
      await until(() => contexts.length === 1);
      controller.abort(new Error('enough'));
      const failure = await failed;
      expect(failure).toBeInstanceOf(RequestCancelledError);
      expect(failure).toMatchObject({ delivered: 'maybe', cause: { message: 'enough' } });
      await until(() => contexts[0]?.signal.aborted === true);
    });

    test('reaches the handler also when its subscription has ended meanwhile', async () => {
      const contexts: HandlerContext[] = [];
      const { ask, subscription, until } = await serving((_request, context) => {
        contexts.push(context);
        return aborted(context);
      });
      const controller = new AbortController();
      const failed = failureOf(ask({}, { signal: controller.signal }));
      await until(() => contexts.length === 1);
      await subscription.unsubscribe();
      controller.abort();
      expect(await failed).toBeInstanceOf(RequestCancelledError);
      await until(() => contexts[0]?.signal.aborted === true);
    });

    test('has its abort listener removed once the answer has arrived', async () => {
      const { ask } = await serving(() => 'x');
      const { signal, listeners } = countedSignal();
      await ask({}, { signal });
      expect(listeners()).toBe(0);
    });
  });

  describe(`over ${name}, handlers`, () => {
    test('never exceed their concurrency limit, and all requests are answered', async () => {
      let [working, most] = [0, 0];
      const handler: ServerHandler = async () => {
        working += 1;
        most = Math.max(most, working);
        await turns(3);
        working -= 1;
        return 'done';
      };
      const { ask } = await serving(handler, { maxConcurrentHandlers: 2 });
      const answers = await Promise.all(Array.from({ length: 5 }, () => ask()));
      expect(answers.map((data) => Buffer.from(data).toString())).toEqual(Array(5).fill('done'));
      expect(most).toBe(2);
    });

    test('count against the limit until they have really ended, even after a timeout', async () => {
      const gates = [new Gate(), new Gate()];
      const begun: number[] = [];
      const handler: ServerHandler = async ({ data }) => {
        const index = Number(Buffer.from(data));
        begun.push(index);
        await gates[index]?.opened;
        return 'done';
      };
      const world = await serving(handler, { maxConcurrentHandlers: 1, handlerTimeoutMs: 50 });
      const first = failureOf(world.ask({ data: '0' }));
      await world.pass(90);
      expect(await first).toBeInstanceOf(HandlerTimeoutError);
      const second = world.ask({ data: '1' });
      await world.until(() => world.far.load().waiting === 1);
      expect([begun, world.far.load().working]).toEqual([[0], 1]);
      gates[0]?.open();
      await world.until(() => begun.length === 2);
      gates[1]?.open();
      expect(Buffer.from(await second).toString()).toBe('done');
      await world.until(() => world.far.load().working === 0);
    });

    test('have a bounded queue of requests; further ones are refused at once', async () => {
      const gate = new Gate();
      const handler: ServerHandler = async ({ data }) => {
        await gate.opened;
        return data;
      };
      const limits = { maxConcurrentHandlers: 1, maxWaitingRequests: 2 };
      const { ask, far, until } = await serving(handler, limits);
      const kept = [ask({ data: 'a' })];
      await until(() => far.load().working === 1);
      kept.push(ask({ data: 'b' }), ask({ data: 'c' }));
      await until(() => far.load().waiting === 2);
      const failure = await failureOf(ask());
      expect(failure).toBeInstanceOf(ShardOverloadedError);
      expect(failure).toMatchObject({
        ...{ shard: 7, full: 'handlers', delivered: 'no', retryable: true },
      });
      gate.open();
      const answers = (await Promise.all(kept)).map((data) => Buffer.from(data).toString());
      expect(answers).toEqual(['a', 'b', 'c']);
    });

    test('of one shard never exceed their concurrency limit, and other shards go on', async () => {
      const gate = new Gate();
      const begun: string[] = [];
      const handler: ServerHandler = async ({ shard, type }) => {
        begun.push(type);
        if (shard === 7) await gate.opened;
      };
      const limits = { maxConcurrentHandlers: 2, maxConcurrentPerShard: 1 };
      const { ask, far, until } = await serving(handler, limits);
      await far.subscribeShard(9, handler);
      const asked = [ask({ type: 'first' })];
      await until(() => far.load().working === 1);
      asked.push(ask({ type: 'second' }));
      await until(() => far.load().waiting === 1);
      asked.push(ask({ type: 'third' }));
      await until(() => far.load().waiting === 2);
      await ask({ type: 'of another shard', shard: 9 });
      expect(far.load().waiting).toBe(2);
      gate.open();
      await Promise.all(asked);
      expect(begun).toEqual(['first', 'of another shard', 'second', 'third']);
    });

    test('release their slot while they wait for a nested request, which would otherwise deadlock', async () => {
      const limits = { maxConcurrentHandlers: 1, maxConcurrentPerShard: 1 };
      const world = await open(limits);
      const { near, far } = world;
      // The handler of each side sends a nested request to the other side.
      const next = new Map([
        ['one', { via: far, shard: 9, type: 'two' }],
        ['two', { via: near, shard: 7, type: 'three' }],
      ]);
      const handler: ServerHandler = ({ type }, context) => {
        const { via, ...init } = next.get(type) ?? {};
        return via ? via.request(envelope(world, init), { within: context }) : `${type} done`;
      };
      await far.subscribeShard(7, handler);
      await near.subscribeShard(9, handler);
      const asked = Array.from({ length: 5 }, () =>
        near.request(envelope(world, { type: 'one' }), { timeoutMs: 2_000 }),
      );
      const answers = (await Promise.all(asked)).map((data) => Buffer.from(data).toString());
      expect(answers).toEqual(Array(5).fill('three done'));
      await world.until(() => near.load().working + far.load().working === 0);
    });

    test.each([0, 5, 1_500_000])('get and return %i bytes in their own class', async (size) => {
      const { ask } = await serving(({ data }) => data);
      const sent = [Buffer.alloc(size), new Uint8Array(size), 'x'.repeat(size)];
      const classes = [];
      for (const data of sent) classes.push((await ask({ data })).constructor.name);
      expect(classes).toEqual(['Buffer', 'Uint8Array', 'Uint8Array']);
    });

    test('have a queue that is bounded in bytes', async () => {
      const gate = new Gate();
      const limits = { maxConcurrentHandlers: 1, maxWaitingBytes: 1_000 };
      const { ask, far, until } = await serving(() => gate.opened, limits);
      const kept = [ask({ data: Buffer.alloc(5_000) })];
      await until(() => far.load().working === 1);
      kept.push(ask({ data: Buffer.alloc(600) }));
      await until(() => far.load().waiting === 1);
      const failure = await failureOf(ask({ data: Buffer.alloc(401) }));
      expect(failure).toBeInstanceOf(ShardOverloadedError);
      expect(failure).toMatchObject({ full: 'handlers', delivered: 'no' });
      kept.push(ask({ data: Buffer.alloc(400) }));
      await until(() => far.load().waiting === 2);
      gate.open();
      await Promise.all(kept);
    });

    test('do not start for a queued request that was cancelled or has expired', async () => {
      const gate = new Gate();
      const begun: string[] = [];
      const handler: ServerHandler = async ({ type }) => {
        begun.push(type);
        await gate.opened;
      };
      const { ask, far, pass, until } = await serving(handler, { maxConcurrentHandlers: 1 });
      const first = ask({ type: 'first' });
      await until(() => far.load().working === 1);
      const controller = new AbortController();
      const cancelled = failureOf(ask({ type: 'cancelled' }, { signal: controller.signal }));
      const expired = failureOf(ask({ type: 'expired', ttlMs: 50 }));
      await until(() => far.load().waiting === 2);
      controller.abort();
      await until(() => far.load().waiting === 1);
      await pass(90);
      await until(() => far.load().waiting === 0);
      gate.open();
      await first;
      expect(await cancelled).toBeInstanceOf(RequestCancelledError);
      expect(await expired).toBeInstanceOf(EnvelopeExpiredError);
      await ask({ type: 'last' });
      expect(begun).toEqual(['first', 'last']);
    });

    test('receive no request beyond the sender’s `maxPendingRequests`, which fails with `SHARD_OVERLOADED`', async () => {
      const gate = new Gate();
      const { ask } = await serving(() => gate.opened, { maxPendingRequests: 2 });
      const kept = [ask(), ask()];
      expect(await failureOf(ask())).toMatchObject({
        ...{ code: 'SHARD_OVERLOADED', full: 'requests', delivered: 'no' },
      });
      gate.open();
      await Promise.all(kept);
      await ask();
    });
  });

  describe(`over ${name}, a notify`, () => {
    test('returns before its handler runs, and its handler knows that it is a notify', async () => {
      const gate = new Gate();
      const handled: string[] = [];
      const world = await serving(async ({ data }, { isNotify }) => {
        await gate.opened;
        handled.push(`${Buffer.from(data).toString()} ${isNotify}`);
      });
      world.near.notify(envelope(world, { data: 'news' }));
      expect([handled, world.near.load().pending]).toEqual([[], 0]);
      gate.open();
      await world.until(() => handled.length === 1);
      expect(handled).toEqual(['news true']);
    });

    test('that fails is reported with its type, but without its data', async () => {
      const world = await serving(() => {
        throw new Error('no room');
      });
      const failures: NotifyFailure[] = [];
      const off = world.near.onNotifyFailure((failure) => failures.push(failure));
      world.near.notify(envelope(world, { type: 'stored', data: 'secret' }));
      await world.until(() => failures.length === 1);
      world.near.notify(envelope(world, { shard: 8, type: 'lost' }));
      await world.until(() => failures.length === 2);
      expect(failures).toMatchObject([
        { shard: 7, type: 'stored', error: { code: 'HANDLER_FAILED', delivered: 'yes' } },
        { shard: 8, type: 'lost', error: { code: 'NO_SHARD_SUBSCRIBER', delivered: 'no' } },
      ]);
      expect(failures[0]?.error).toBeInstanceOf(HandlerError);
      expect(failures[1]?.error).toBeInstanceOf(NoShardSubscriberError);
      off();
      world.near.notify(envelope(world, { shard: 8 }));
      await failureOf(world.ask({ shard: 8 }));
      expect(failures).toHaveLength(2);
    });

    test('throws synchronously if it has a reserved header or has expired', async () => {
      const world = await serving(() => 'x');
      const notify = (init: Partial<EnvelopeInit>) =>
        thrownBy(() => world.near.notify(envelope(world, init)));
      expect(notify({ headers: { 'X-Clstr-A': '' } })).toBeInstanceOf(ReservedHeaderError);
      const createdAtMs = world.clock.wallNow() - 1_000;
      expect(notify({ ttlMs: 500, createdAtMs })).toBeInstanceOf(EnvelopeExpiredError);
    });
  });

  describe(`over ${name}, \`onOutcome\` is called`, () => {
    test('on the sending and the handling side, with the type, the duration and the error of each request', async () => {
      const told: RequestOutcome[] = [];
      const handler: ServerHandler = async ({ type }, context) => {
        if (type === 'bad') throw new Error('no');
        if (type === 'slow') await aborted(context);
      };
      const onOutcome = (outcome: RequestOutcome) => told.push(outcome);
      const world = await serving(handler, { onOutcome, handlerTimeoutMs: 80 });
      const of = (side: string) =>
        told
          .filter((outcome) => outcome.side === side)
          .map(({ shard, type, isNotify, error }) => [
            ...[shard, type, isNotify, error?.code ?? null],
          ]);
      await world.ask({ type: 'good' });
      await failureOf(world.ask({ type: 'bad' }));
      const slow = failureOf(world.ask({ type: 'slow' }));
      await world.pass(120);
      await slow;
      world.near.notify(envelope(world, { type: 'bad' }));
      await world.until(() => of('handled').length === 4);
      expect(of('handled')).toEqual([
        [7, 'good', false, null],
        [7, 'bad', false, 'HANDLER_FAILED'],
        [7, 'slow', false, 'HANDLER_TIMEOUT'],
        [7, 'bad', true, 'HANDLER_FAILED'],
      ]);
      expect(of('asked')).toEqual([
        [7, 'good', false, null],
        [7, 'bad', false, 'HANDLER_FAILED'],
        [7, 'slow', false, 'HANDLER_TIMEOUT'],
        [7, 'bad', true, null],
      ]);
      const times = told.filter(({ type }) => type === 'slow').map(({ tookMs }) => tookMs);
      for (const tookMs of times) expect(tookMs).toSatisfy(between(79, 121));
    });

    test('for a request that times out, and for one without a subscriber', async () => {
      const told: RequestOutcome[] = [];
      const onOutcome = (outcome: RequestOutcome) => told.push(outcome);
      const world = await serving((_request, context) => aborted(context), { onOutcome });
      const late = failureOf(world.ask({ type: 'slow' }, { timeoutMs: 60 }));
      await failureOf(world.ask({ shard: 8, type: 'lost' }));
      await world.pass(90);
      await late;
      await world.until(() => told.length === 3);
      const of = (side: string) => told.filter((outcome) => outcome.side === side);
      expect(of('asked')).toMatchObject([
        { shard: 8, type: 'lost', isNotify: false, error: { code: 'NO_SHARD_SUBSCRIBER' } },
        { shard: 7, type: 'slow', isNotify: false, error: { code: 'REQUEST_TIMEOUT' } },
      ]);
      expect(of('handled')).toMatchObject([{ shard: 7, type: 'slow', isNotify: false }]);
    });

    test('for a notify that throws synchronously', async () => {
      const told: RequestOutcome[] = [];
      const world = await open({ onOutcome: (outcome) => told.push(outcome) });
      const thrown = thrownBy(() =>
        world.near.notify(envelope(world, { headers: { 'x-clstr-a': 'b' } })),
      );
      expect(thrown).toBeInstanceOf(ReservedHeaderError);
      expect(told).toEqual([
        { side: 'asked', shard: 7, type: 'echo', isNotify: true, tookMs: 0, error: thrown },
      ]);
    });

    test('for a request that the receiver refuses before a handler runs', async () => {
      const told: RequestOutcome[] = [];
      const limits = { maxConcurrentHandlers: 1, maxWaitingRequests: 1 };
      const onOutcome = (outcome: RequestOutcome) => told.push(outcome);
      const gate = new Gate();
      const world = await serving(() => gate.opened, { ...limits, onOutcome });
      const kept = [world.ask()];
      await world.until(() => world.far.load().working === 1);
      kept.push(world.ask());
      await world.until(() => world.far.load().waiting === 1);
      await failureOf(world.ask({ type: 'more' }));
      expect(told.filter(({ side }) => side === 'handled')).toMatchObject([
        { type: 'more', tookMs: 0, error: { code: 'SHARD_OVERLOADED', full: 'handlers' } },
      ]);
      gate.open();
      await Promise.all(kept);
    });
  });

  describe(`over ${name}, by default`, () => {
    test('a request times out after 5 s', async () => {
      const { ask, pass } = await serving((_request, context) => aborted(context));
      const failed = failureOf(ask());
      let isOver = false;
      void failed.then(() => {
        isOver = true;
      });
      await pass(4_900);
      expect(isOver).toBe(false);
      await pass(140);
      expect(await failed).toBeInstanceOf(RequestTimeoutError);
      expect(await failed).toMatchObject({ timeoutMs: 5_000 });
    });

    test('at most 100 handlers run concurrently, and each times out after 30 s', async () => {
      const { ask, far, pass, until } = await serving((_request, context) => aborted(context));
      const failed = Array.from({ length: 101 }, () => failureOf(ask({}, { timeoutMs: 90_000 })));
      await until(() => far.load().waiting === 1);
      expect(far.load().working).toBe(100);
      await pass(29_900);
      expect(far.load()).toMatchObject({ working: 100, waiting: 1 });
      await pass(140);
      expect(await failed[0]).toMatchObject({ code: 'HANDLER_TIMEOUT', timeoutMs: 30_000 });
      await pass(30_000);
      expect(await failed[100]).toMatchObject({ code: 'HANDLER_TIMEOUT', timeoutMs: 30_000 });
    });
  });

  describe(`over ${name}, a subscription`, () => {
    test('ends when its signal aborts', async () => {
      const { far, ask } = await serving(() => 'x');
      const controller = new AbortController();
      await far.subscribeShard(9, () => 'nine', { signal: controller.signal });
      expect(Buffer.from(await ask({ shard: 9 })).toString()).toBe('nine');
      controller.abort();
      expect(await failureOf(ask({ shard: 9 }))).toBeInstanceOf(NoShardSubscriberError);
      await far.subscribeShard(9, () => 'never', { signal: AbortSignal.abort() });
      expect(await failureOf(ask({ shard: 9 }))).toBeInstanceOf(NoShardSubscriberError);
    });

    test('that ends refuses its queued requests as not delivered and retryable, and lets running ones finish', async () => {
      const gate = new Gate();
      const begun: string[] = [];
      const handler: ServerHandler = async ({ type }) => {
        begun.push(type);
        await gate.opened;
      };
      const { ask, far, subscription, until } = await serving(handler, {
        maxConcurrentHandlers: 1,
      });
      await far.subscribeShard(9, handler);
      const asked = ask({ type: 'first' });
      await until(() => far.load().working === 1);
      const failed = failureOf(ask({ type: 'second' }));
      await until(() => far.load().waiting === 1);
      const other = ask({ type: 'of another shard', shard: 9 });
      await until(() => far.load().waiting === 2);
      const ended = subscription.unsubscribe();
      const failure = await failed;
      expect(failure).toBeInstanceOf(NoShardSubscriberError);
      expect(failure).toMatchObject({ delivered: 'no', retryable: true });
      gate.open();
      await Promise.all([asked, other, ended]);
      expect(begun).toEqual(['first', 'of another shard']);
    });

    test('ends when its transport is closed, which calls `onEnd` unless it was already unsubscribed', async () => {
      const { far, subscription } = await serving(() => 'x');
      const ended: string[] = [];
      await far.subscribeShard(9, () => 'x', { onEnd: () => ended.push('nine') });
      const own: Subscription = await far.subscribeShard(10, () => 'x', {
        onEnd: () => ended.push('ten'),
      });
      await own.unsubscribe();
      await far.close();
      await subscription.unsubscribe();
      expect(ended).toEqual(['nine']);
    });

    test.each([-1, 0.5, 2 ** 32 - 1, Number.NaN])('to shard %s is refused', async (shard) => {
      const { far } = await open();
      expect(await failureOf(far.subscribeShard(shard, () => 'x'))).toMatchObject({
        ...{ code: 'INVALID_SHARD', delivered: 'no' },
      });
    });
  });

  describe(`over ${name}, closing`, () => {
    test('waits for a running handler, and its answer arrives', async () => {
      const gate = new Gate();
      const { far, ask, until } = await serving(async () => {
        await gate.opened;
        return 'done';
      });
      const answered = ask();
      await until(() => far.load().working === 1);
      let isClosed = false;
      const closed = far.close().then(() => {
        isClosed = true;
      });
      await turns(20);
      expect(isClosed).toBe(false);
      gate.open();
      await closed;
      expect(Buffer.from(await answered).toString()).toBe('done');
      expect(far.load().working).toBe(0);
    });

    test('refuses new requests, and does not start queued ones', async () => {
      const gate = new Gate();
      const begun: string[] = [];
      const handler: ServerHandler = async ({ type }) => {
        begun.push(type);
        await gate.opened;
      };
      const world = await serving(handler, { maxConcurrentHandlers: 1 });
      const { near, far, ask, until } = world;
      const first = ask({ type: 'first' });
      await until(() => far.load().working === 1);
      const second = failureOf(ask({ type: 'second' }));
      await until(() => far.load().waiting === 1);
      const closed = far.close();
      expect(far.close()).toBe(closed);
      // The client may ask again, since another node will soon own the shard.
      const isOwn = near === far;
      expect(await second).toMatchObject({
        ...{ code: isOwn ? 'TRANSPORT_CLOSED' : 'NO_SHARD_SUBSCRIBER', delivered: 'no' },
        retryable: !isOwn,
      });
      expect(await failureOf(far.subscribeShard(1, () => 'x'))).toBeInstanceOf(
        TransportClosedError,
      );
      gate.open();
      await Promise.all([first, closed, near.close()]);
      expect(await failureOf(ask())).toBeInstanceOf(TransportClosedError);
      expect(thrownBy(() => near.notify(envelope(world)))).toBeInstanceOf(TransportClosedError);
      expect(begun).toEqual(['first']);
    });

    test('ends within its timeout, whatever the handlers do', async () => {
      const contexts: HandlerContext[] = [];
      const { near, far, ask, pass, until } = await serving((_request, context) => {
        contexts.push(context);
        return new Promise<undefined>(() => {});
      });
      const failed = failureOf(ask());
      await until(() => contexts.length === 1);
      // The side of the handler closes first. Otherwise the cancellation from the client's side
      // might reach the handler.
      const closed = Promise.all([far.close({ timeoutMs: 80 }), near.close({ timeoutMs: 110 })]);
      await pass(120);
      await closed;
      expect(contexts[0]?.signal.reason).toBeInstanceOf(TransportClosedError);
      const failure = await failed;
      expect(failure).toBeInstanceOf(TransportClosedError);
      expect(failure).toMatchObject({ retryable: false });
    });
  });
}

class Gate {
  readonly opened: Promise<undefined>;
  #open: (value: undefined) => void = () => {};

  constructor() {
    this.opened = new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  open(): void {
    this.#open(undefined);
  }
}

/** Resolves when the signal of the handler aborts. */
function aborted({ signal }: HandlerContext): Promise<undefined> {
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
  });
}

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

/** 4 MiB and some bytes. */
function big(more: number): Buffer {
  return Buffer.alloc(4_194_304 + more, 'abc');
}

function between(min: number, max: number): (value: number) => boolean {
  return (value) => value > min && value < max;
}

function countedSignal() {
  const { signal } = new AbortController();
  let listeners = 0;
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (...args: Parameters<typeof add>) => {
    listeners += 1;
    add(...args);
  };
  signal.removeEventListener = (...args: Parameters<typeof remove>) => {
    listeners -= 1;
    remove(...args);
  };
  return { signal, listeners: () => listeners };
}
