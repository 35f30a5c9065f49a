import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  InvalidShardError,
  InvalidShardingOptionError,
  NodeStoppedError,
  NoShardSubscriberError,
  SubscribeError,
  TransportClosedError,
  UnhashableTextError,
} from '../../../src/errors/sharding.ts';
import { memoryTransport } from '../../../src/sharding/carriers/memory.ts';
import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import { keyHandler } from '../../../src/sharding/keys/key-handler.ts';
import { type HandlerFailure, Node } from '../../../src/sharding/node/node.ts';
import type { GivenShardsOptions } from '../../../src/sharding/node/node-options.ts';
import type { ServerHandler, ServerTransport } from '../../../src/sharding/requests/transport.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';
import { failureOf } from '../failure-of.ts';
import { PatientClock } from '../patient-clock.ts';

function setUp() {
  const clock = new PatientClock();
  const transport = memoryTransport({ clock });
  onTestFinished(() => transport.close({ timeoutMs: 0 }));
  const node = (options: Partial<GivenShardsOptions> = {}) =>
    new Node({
      ...{ nodeId: 'node-1', transport, clock, shards: [1], handler: () => 'x' },
      ...options,
    });
  const ask = async (shard: number, type = 'ask') => {
    const data = await transport.request(new Envelope({ shard, type }, clock));
    return Buffer.from(data).toString();
  };
  return { clock, transport, node, ask };
}

describe('a node', () => {
  test('resolves `started` once subscribed, and serves its shards until it is stopped', async () => {
    const { node, ask } = setUp();
    const one = node({ shards: [1, 2] });
    expect(one.status).toBe('idle');
    let isOver = false;
    const run = one.run().then(() => {
      isOver = true;
    });
    await one.started;
    expect([one.status, await ask(1), await ask(2), isOver]).toEqual(['running', 'x', 'x', false]);
    await one.stop();
    await run;
    expect([one.status, isOver]).toEqual(['stopped', true]);
    expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
  });

  test('can be stopped while its subscriptions are still pending', async () => {
    const { clock } = setUp();
    const transport: ServerTransport = {
      subscribeShard: () => new Promise(() => {}),
      close: async () => {},
    };
    const one = new Node({ nodeId: 'a', transport, clock, shards: [1], handler: () => 'x' });
    const run = one.run();
    expect(one.status).toBe('starting');
    const stopped = one.stop();
    await clock.pass(5_000);
    await Promise.all([run, stopped]);
    expect(await failureOf(one.started)).toBeInstanceOf(NodeStoppedError);
  });

  test('is stopped by a signal', async () => {
    const { node, ask } = setUp();
    const controller = new AbortController();
    const one = node();
    const run = one.run({ signal: controller.signal });
    await one.started;
    await ask(1);
    controller.abort();
    await run;
    expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
  });

  test('runs once, however often `run()` is called', async () => {
    const { node, ask, transport } = setUp();
    const handled: string[] = [];
    const one = node({ handler: ({ type }) => void handled.push(type) });
    const run = one.run();
    expect(one.run()).toBe(run);
    await one.started;
    await ask(1);
    expect(handled).toEqual(['ask']);
    await one.stop();
    expect(one.run()).toBe(run);
    expect(transport.load().working).toBe(0);
  });

  test('that is stopped before it has started never starts', async () => {
    const { node, ask } = setUp();
    const early = node();
    const run = early.run();
    await Promise.all([early.stop(), run]);
    expect(await failureOf(early.started)).toBeInstanceOf(NodeStoppedError);
    const never = node();
    await never.stop();
    await never.run();
    expect(never.status).toBe('stopped');
    await node().run({ signal: AbortSignal.abort() });
    expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
  });

  test('releases its other shards when one subscription fails', async () => {
    const { node, ask, transport } = setUp();
    const picky: ServerTransport = {
      subscribeShard: async (shard, handler) => {
        if (shard === 2) throw new RangeError('taken');
        return transport.subscribeShard(shard, handler);
      },
      close: async () => {},
    };
    const one = node({ transport: picky, shards: [3, 1, 2] });
    const failure = await failureOf(one.run());
    expect(failure).toBeInstanceOf(SubscribeError);
    expect(failure).toMatchObject({ shard: 2, cause: { message: 'taken' }, delivered: 'no' });
    expect(await failureOf(one.started)).toBe(failure);
    expect(one.status).toBe('stopped');
    for (const shard of [1, 3]) {
      expect(await failureOf(ask(shard))).toBeInstanceOf(NoShardSubscriberError);
    }
  });

  test('gives each subscription a signal of its own, and aborts all when it stops', async () => {
    const { node, transport } = setUp();
    const signals: (AbortSignal | undefined)[] = [];
    const watched: ServerTransport = {
      subscribeShard: async (shard, handler, options) => {
        signals.push(options?.signal);
        return transport.subscribeShard(shard, handler, options);
      },
      close: async () => {},
    };
    const one = node({ transport: watched, shards: [1, 2, 3] });
    void one.run();
    await one.started;
    expect(new Set(signals).size).toBe(3);
    await one.stop();
    expect(signals.map((signal) => signal?.aborted)).toEqual([true, true, true]);
  });

  test('that loses one of its shards releases the others, and names the lost one', async () => {
    const { node, ask, transport } = setUp();
    const ends = new Map<number, ((cause?: Error) => void) | undefined>();
    const fickle: ServerTransport = {
      subscribeShard: async (shard, handler, options) => {
        ends.set(shard, options?.onEnd);
        return transport.subscribeShard(shard, handler, options);
      },
      close: async () => {},
    };
    const one = node({ transport: fickle, shards: [1, 2, 3] });
    const failed = failureOf(one.run());
    await one.started;
    ends.get(2)?.(new RangeError('not allowed'));
    expect(await failed).toBeInstanceOf(SubscribeError);
    expect(await failed).toMatchObject({ shard: 2, cause: { message: 'not allowed' } });
    expect(await failed).toMatchObject({ delivered: 'no' });
    expect(one.status).toBe('stopped');
    expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
    await one.stop();
  });

  test('that loses its only shard reports the cause', async () => {
    const { node, transport } = setUp();
    let end: ((cause?: Error) => void) | undefined;
    const fickle: ServerTransport = {
      subscribeShard: async (shard, handler, options) => {
        end = options?.onEnd;
        return transport.subscribeShard(shard, handler, options);
      },
      close: async () => {},
    };
    const one = node({ transport: fickle, shards: [1] });
    const failed = failureOf(one.run());
    await one.started;
    end?.(new RangeError('not allowed'));
    expect(await failed).toBeInstanceOf(SubscribeError);
    expect(await failed).toMatchObject({ shard: 1, cause: { message: 'not allowed' } });
  });

  test('waits for its handlers when it stops, for at most `drainTimeoutMs`', async () => {
    const { node, clock, ask } = setUp();
    const one = node({ handler: () => new Promise<undefined>(() => {}), drainTimeoutMs: 100 });
    const run = one.run();
    await one.started;
    const asked = failureOf(ask(1));
    await clock.quiet();
    let isOver = false;
    const stopped = one.stop().then(() => {
      isOver = true;
    });
    await clock.pass(99);
    expect([isOver, one.status]).toEqual([false, 'stopping']);
    await clock.pass(1);
    await Promise.all([stopped, run]);
    await clock.pass(5_000);
    await asked;
  });

  test('that stops lets its handlers finish, and their answers arrive', async () => {
    const { node, clock, ask, transport } = setUp();
    let end: (text: string) => void = () => {};
    const one = node({
      handler: () =>
        new Promise<string>((resolve) => {
          end = resolve;
        }),
    });
    const run = one.run();
    await one.started;
    const asked = ask(1);
    await clock.quiet();
    const stopped = one.stop();
    await clock.quiet();
    expect(one.status).toBe('stopping');
    expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
    end('done');
    expect(await asked).toBe('done');
    await Promise.all([run, stopped]);
    await transport.close();
    expect([one.status, clock.pending]).toEqual(['stopped', 0]);
  });

  test('stops when its transport is closed', async () => {
    const { node, transport } = setUp();
    const one = node({ shards: [1, 2] });
    const run = one.run();
    await one.started;
    await transport.close();
    await run;
    expect(one.status).toBe('stopped');
    expect(await failureOf(node().run())).toMatchObject({ cause: new TransportClosedError() });
  });

  test('answers a request for node info without calling its handler', async () => {
    const { node, ask } = setUp();
    const handled: string[] = [];
    const one = node({ shards: [5, 1, 5, 3], handler: ({ type }) => void handled.push(type) });
    void one.run();
    await one.started;
    expect(await ask(3, 'clstr.node.info')).toBe('{"node_id":"node-1","shards":[1,3,5]}');
    expect(one.info()).toEqual({ nodeId: 'node-1', shards: [1, 3, 5] });
    expect(handled).toEqual([]);
  });

  test('reports no failure when a request is cancelled before its key has a handler', async () => {
    const { node, clock, transport } = setUp();
    const failures: HandlerFailure[] = [];
    let create: (handler: ServerHandler) => void = () => {};
    const created = new Promise<ServerHandler>((resolve) => {
      create = resolve;
    });
    const one = node({ handler: keyHandler(() => created, { serial: true }) });
    one.failures$.subscribe((failure) => failures.push(failure));
    void one.run();
    await one.started;
    const controller = new AbortController();
    const envelope = new Envelope({ shard: 1, type: 'x', headers: { 'x-clstr-key': 'a' } }, clock);
    const asked = [1, 2].map(() =>
      failureOf(transport.request(envelope, { signal: controller.signal })),
    );
    await clock.quiet();
    controller.abort();
    expect(await Promise.all(asked)).toMatchObject([
      { code: 'REQUEST_CANCELLED' },
      { code: 'REQUEST_CANCELLED' },
    ]);
    await clock.quiet();
    create(() => 'ready');
    expect(Buffer.from(await transport.request(envelope)).toString()).toBe('ready');
    expect(failures).toEqual([]);
  });

  test('reports no failure when a nested request is cancelled along with its handler', async () => {
    const { node, clock, transport } = setUp();
    const failures: HandlerFailure[] = [];
    const begun: string[] = [];
    const envelopeOf = (shard: number) => new Envelope({ shard, type: 'x' }, clock);
    const one = node({
      shards: [1, 2],
      handler: ({ shard }, context) => {
        begun.push(`shard ${shard}`);
        if (shard === 2) return new Promise<undefined>(() => {});
        return transport.request(envelopeOf(2), { within: context });
      },
    });
    one.failures$.subscribe((failure) => failures.push(failure));
    void one.run();
    await one.started;
    const controller = new AbortController();
    const asked = failureOf(transport.request(envelopeOf(1), { signal: controller.signal }));
    await clock.quiet();
    expect(begun).toEqual(['shard 1', 'shard 2']);
    controller.abort();
    expect(await asked).toMatchObject({ code: 'REQUEST_CANCELLED' });
    await clock.quiet();
    expect(failures).toEqual([]);
  });

  test('reports handler failures without the payload', async () => {
    const { node, ask, clock, transport } = setUp();
    transport.onNotifyFailure(() => {});
    const failures: HandlerFailure[] = [];
    const logged: object[] = [];
    const log = (fields: object) => {
      logged.push(fields);
      throw new Error('no disk');
    };
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warned.mockRestore());
    const one = node({
      handler: async ({ type }) => Promise.reject(new Error(`no ${type}`)),
      logger: { debug: log, info: log, warn: log, error: log },
    });
    one.failures$.subscribe((failure) => failures.push(failure));
    void one.run();
    await one.started;
    expect(await failureOf(ask(1))).toMatchObject({ code: 'HANDLER_FAILED' });
    transport.notify(new Envelope({ shard: 1, type: 'news', data: 'secret' }, clock));
    await clock.quiet();
    expect(failures).toMatchObject([
      { nodeId: 'node-1', shard: 1, type: 'ask', isNotify: false, error: { message: 'no ask' } },
      { nodeId: 'node-1', shard: 1, type: 'news', isNotify: true, error: { message: 'no news' } },
    ]);
    expect(logged).toEqual([
      { nodeId: 'node-1', shard: 1, type: 'ask', error: 'no ask' },
      { nodeId: 'node-1', shard: 1, type: 'news', error: 'no news' },
    ]);
    expect(warned.mock.calls).toEqual(
      Array(2).fill([
        'logger callback threw: Error: no disk',
        { code: 'CHARTMESH_OBSERVER_FAILED' },
      ]),
    );
  });

  test('with an empty list of shards starts and stops normally', async () => {
    const { node } = setUp();
    const one = node({ shards: [] });
    const run = one.run();
    await one.started;
    expect([one.status, one.shards]).toEqual(['running', []]);
    await one.stop();
    await run;
    expect(one.status).toBe('stopped');
  });

  test('generates an id when it is given none', () => {
    const { node } = setUp();
    const named = (seed: number) => node({ nodeId: undefined, random: seededRandom(seed) }).nodeId;
    expect(named(1)).toMatch(/^node-[\w-]{6}$/);
    expect(named(1)).toBe(named(1));
    expect(named(1)).not.toBe(named(2));
  });
});

test.each<readonly [string, object, new (...args: never[]) => Error, string]>([
  ['no transport', { transport: undefined }, InvalidShardingOptionError, 'transport is required'],
  ['no handler', { handler: undefined }, InvalidShardingOptionError, 'handler is required'],
  [
    'no shards',
    { shards: undefined },
    InvalidShardingOptionError,
    'shards or numShards is required',
  ],
  ['half a shard', { shards: [1, 0.5] }, InvalidShardError, 'There is no shard 0.5'],
  [
    'a shard that there is not',
    { shards: [1, 16], numShards: 16 },
    InvalidShardError,
    'There is no shard 16',
  ],
  ['a seed alone', { seed: 'a' }, InvalidShardingOptionError, 'seed needs numShards'],
  ['an empty id', { nodeId: '' }, InvalidShardingOptionError, 'nodeId must not be empty'],
  ['a NUL in its id', { nodeId: 'a\0' }, UnhashableTextError, 'holds a NUL'],
  ['an unknown option', { shard: [1] }, InvalidShardingOptionError, 'unknown option "shard"'],
])('a node with %s is refused', (_name, options, errorClass, text) => {
  const { node } = setUp();
  expect(() => node(options)).toThrow(errorClass);
  expect(() => node(options)).toThrow(text);
});

test('a subscription that completes after the node was stopped is released', async () => {
  const { node, transport, ask } = setUp();
  let open = () => {};
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  const slow: ServerTransport = {
    subscribeShard: async (shard, handler) => {
      await gate;
      return transport.subscribeShard(shard, handler);
    },
    close: async () => {},
  };
  const one = node({ transport: slow });
  const run = one.run();
  const stopped = one.stop();
  open();
  await Promise.all([run, stopped]);
  expect(await failureOf(ask(1))).toBeInstanceOf(NoShardSubscriberError);
});
