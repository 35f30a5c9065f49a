/** What clstr-go promises about envelopes and the memory transport. The clock is virtual. */
import { expect, onTestFinished, test } from 'vitest';
import {
  Client,
  Envelope,
  EnvelopeExpiredError,
  HandlerTimeoutError,
  memoryTransport,
  NoShardSubscriberError,
  ReservedHeaderError,
  TransportClosedError,
  type TransportOptions,
  withTtl,
} from '../../../src/sharding/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { createMemoryTransport } from '../../../src/testing/sharding.ts';
import { errorOf } from '../support/nodes.ts';
import { NUM_SHARDS, textOf } from './depots.ts';

/** A transport whose handler of shard 4 replies only when the test calls one of `waiting`. */
async function slowDepot(options: TransportOptions = {}) {
  const clock = new TestClock();
  const transport = memoryTransport({ ...options, clock });
  const waiting: (() => void)[] = [];
  await transport.subscribeShard(
    4,
    ({ type }) => new Promise<string>((resolve) => waiting.push(() => resolve(`${type} done`))),
  );
  /** Moves the clock, and lets the promises settle before and after that. */
  const advance = async (ms: number) => {
    for (const step of [0, ms, 0]) {
      await new Promise(setImmediate);
      clock.advance(step);
    }
    await new Promise(setImmediate);
  };
  const client = new Client({ transport, numShards: NUM_SHARDS, timeoutMs: 600_000 });
  return { transport, client, waiting, advance };
}

test('an envelope counts its TTL down, and is expired once the TTL has passed', () => {
  const clock = new TestClock();
  clock.advance(1_000);
  const fields = { shard: 4, type: 'open', ttlMs: 800, createdAtMs: clock.wallNow() };
  const envelope = new Envelope(fields, clock);
  clock.advance(300);
  expect([envelope.ttl(), envelope.expired()]).toEqual([500, false]);
  clock.advance(501);
  expect([envelope.ttl(), envelope.expired()]).toEqual([0, true]);
});

test('getHeader reads the headers of an envelope, and validate rejects reserved ones', () => {
  const envelope = new Envelope({ shard: 4, type: 'open', headers: { van: '14' } });
  expect([envelope.getHeader('van'), envelope.getHeader('bike')]).toEqual(['14', undefined]);
  expect(() => envelope.validate()).not.toThrow();
  const reserved = new Envelope({ shard: 4, type: 'open', headers: { 'x-clstr-van': '14' } });
  expect(() => reserved.validate()).toThrow(ReservedHeaderError);
});

test('a transport delivers an envelope to the subscriber until it unsubscribes', async () => {
  const transport = createMemoryTransport(onTestFinished);
  const subscription = await transport.subscribeShard(4, ({ data }) => data.toReversed());
  const envelope = new Envelope({ shard: 4, type: 'mirror', data: 'parcel' });
  expect(textOf(await transport.request(envelope))).toBe('lecrap');
  await subscription.unsubscribe();
  await expect(transport.request(envelope)).rejects.toThrow(NoShardSubscriberError);
});

test.each([
  [{}, 100],
  [{ maxConcurrentHandlers: 3 }, 3],
])('with the options %j, at most %i handlers run at a time', async (options, limit) => {
  const { client, waiting, advance } = await slowDepot(options);
  for (let sent = 0; sent < limit + 5; sent += 1) void client.requestShard(4, 'sort');
  await advance(0);
  expect(waiting).toHaveLength(limit);
  waiting[0]?.();
  await advance(0);
  expect(waiting).toHaveLength(limit + 1);
});

test.each([
  [{}, 30_000],
  [{ handlerTimeoutMs: 400 }, 400],
])('with the options %j, a handler times out after %i ms', async (options, timeoutMs) => {
  const { client, advance } = await slowDepot(options);
  const errors: unknown[] = [];
  client.requestShard(4, 'sort').catch((error) => errors.push(error));
  await advance(timeoutMs - 1);
  expect(errors).toEqual([]);
  await advance(2);
  expect(errors).toEqual([expect.any(HandlerTimeoutError)]);
});

test('a request whose TTL passes while it waits fails, and reaches no handler', async () => {
  const { client, waiting, advance } = await slowDepot({ maxConcurrentHandlers: 1 });
  void client.requestShard(4, 'sort');
  const late = errorOf(client.requestShard(4, 'open', '', withTtl(200)));
  await advance(201);
  waiting[0]?.();
  await advance(1_000);
  expect(await late).toBeInstanceOf(EnvelopeExpiredError);
  expect(waiting).toHaveLength(1);
});

test('close lets a running request finish, and refuses new requests', async () => {
  const { transport, client, waiting, advance } = await slowDepot();
  const running = client.requestShard(4, 'sort');
  await advance(0);
  const closed = transport.close();
  await expect(client.requestShard(4, 'open')).rejects.toThrow(TransportClosedError);
  waiting[0]?.();
  await advance(0);
  expect(textOf(await running)).toBe('sort done');
  await closed;
});

test('createMemoryTransport closes the transport in the cleanup of its test', async () => {
  const cleanups: (() => Promise<void>)[] = [];
  const transport = createMemoryTransport((cleanup) => cleanups.push(cleanup));
  await Promise.all(cleanups.map((cleanup) => cleanup()));
  const request = transport.request(new Envelope({ shard: 4, type: 'open' }));
  await expect(request).rejects.toThrow(TransportClosedError);
});
