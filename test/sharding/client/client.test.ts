import { describe, expect, onTestFinished, test } from 'vitest';
import { KeyRequiredError } from '../../../src/errors/handlers.ts';
import {
  InvalidShardError,
  InvalidShardingOptionError,
  NoShardSubscriberError,
  RequestCancelledError,
  RequestTimeoutError,
  ReservedHeaderError,
  UnhashableTextError,
} from '../../../src/errors/sharding.ts';
import { Client, type ClientOptions } from '../../../src/sharding/client/client.ts';
import { type Envelope, withHeader, withTtl } from '../../../src/sharding/envelope/envelope.ts';
import type {
  HandlerContext,
  NotifyFailure,
  RequestOptions,
  ServerHandler,
} from '../../../src/sharding/requests/transport.ts';
import { createMemoryTransport, createTestCluster } from '../../../src/testing/sharding.ts';
import { failureOf, thrownBy } from '../failure-of.ts';
import { PatientClock } from '../patient-clock.ts';

async function setUp(handler: ServerHandler, options: Partial<ClientOptions> = {}) {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock });
  await createTestCluster(transport, 3, 16, 'seed', handler);
  const client = new Client({ transport, numShards: 16, seed: 'seed', clock, ...options });
  return { clock, transport, client };
}

/** A cluster with a record of all requests. */
async function recording(options: Partial<ClientOptions> = {}) {
  const seen: Envelope[] = [];
  const made = await setUp((envelope) => {
    seen.push(envelope);
    return 'answer';
  }, options);
  const last = () => ({ headers: { ...seen.at(-1)?.headers }, ttlMs: seen.at(-1)?.ttlMs });
  return { ...made, seen, last };
}

describe('a client', () => {
  test('sends a request to the shard of its key, with the key in the header `x-clstr-key`', async () => {
    const { client, seen } = await recording();
    expect(Buffer.from(await client.requestKey('user-123', 'GetUser', 'x')).toString()).toBe(
      'answer',
    );
    expect(seen[0]).toMatchObject({ shard: 5, type: 'GetUser', data: Uint8Array.of(0x78) });
    expect({ ...seen[0]?.headers }).toEqual({ 'x-clstr-key': 'user-123' });
    expect(client.shardOf('user-123')).toBe(5);
  });

  test('refuses a key that is too long for an envelope, before it hashes the key', async () => {
    const { client } = await recording();
    // Half of a surrogate pair cannot be hashed.
    const key = `${'x'.repeat(10_000)}\ud800`;
    const refusal = { message: expect.stringContaining('the headers have 10014 bytes') };
    expect(await failureOf(client.requestKey(key, 'GetUser'))).toMatchObject(refusal);
    expect(thrownBy(() => client.notifyKey(key, 'GetUser'))).toMatchObject(refusal);
    expect(thrownBy(() => client.key(key))).toMatchObject(refusal);
  });

  test('sends `requestShard` without a key header', async () => {
    const { client, seen, last } = await recording();
    await client.requestShard(5, 'GetUser');
    expect(seen[0]).toMatchObject({ shard: 5, type: 'GetUser' });
    expect(seen[0]?.data).toHaveLength(0);
    expect(last().headers).toEqual({});
  });

  test('gets the owner of each shard from `getNodeInfo` in a cluster of three nodes', async () => {
    const { client } = await recording();
    const owners = new Map<number, string>();
    for (let shard = 0; shard < 16; shard += 1) {
      const { nodeId, shards } = await client.shard(shard).getNodeInfo();
      expect(shards).toContain(shard);
      owners.set(shard, nodeId);
    }
    expect([...new Set(owners.values())].sort()).toEqual(['node-0', 'node-1', 'node-2']);
    expect((await client.key('user-123').getNodeInfo()).nodeId).toBe(owners.get(5));
  });

  test('applies its own envelope options first, then those of the scope, then those of the call', async () => {
    const { client, last } = await recording({
      envelopeOptions: [withHeader('from', 'client'), withHeader('a', '1'), withTtl(5_000)],
    });
    await client.requestKey('k', 'T');
    expect(last()).toEqual({
      headers: { from: 'client', a: '1', 'x-clstr-key': 'k' },
      ttlMs: 5_000,
    });
    await client.requestShard(1, 'T', '', withHeader('from', 'call'));
    expect(last()).toEqual({ headers: { from: 'call', a: '1' }, ttlMs: 5_000 });
    const scope = client.key('k', withHeader('from', 'scope'), withTtl(1_000));
    await scope.request({ messageType: 'T' });
    expect(last()).toEqual({
      headers: { from: 'scope', a: '1', 'x-clstr-key': 'k' },
      ttlMs: 1_000,
    });
    await scope.request({ messageType: 'T' }, withHeader('from', 'call'), withTtl(0));
    expect(last()).toEqual({ headers: { from: 'call', a: '1', 'x-clstr-key': 'k' }, ttlMs: 0 });
    await client.notifyShard(1, 'T');
    await client.requestShard(2, 'T');
    expect(last().headers).toEqual({ from: 'client', a: '1' });
  });

  test('does not mix up the options of concurrent calls', async () => {
    const { client, seen } = await recording();
    const scope = client.key('k', withHeader('scope', 's'));
    const asked = Array.from({ length: 50 }, (_, index) =>
      scope.request({ messageType: `T${index}` }, withHeader('call', `${index}`)),
    );
    await Promise.all(asked);
    const headers = seen.map((envelope) => [envelope.type, envelope.getHeader('call')]);
    expect(headers).toEqual(Array.from({ length: 50 }, (_, index) => [`T${index}`, `${index}`]));
  });

  test('refuses a key header in a call by key, but allows it in a call by shard', async () => {
    const { client, seen } = await recording();
    const other = withHeader('x-clstr-key', 'other');
    expect(await failureOf(client.requestKey('k', 'T', '', other))).toBeInstanceOf(
      ReservedHeaderError,
    );
    expect(thrownBy(() => client.notifyKey('k', 'T', '', other))).toBeInstanceOf(
      ReservedHeaderError,
    );
    expect(seen).toEqual([]);
    await client.requestShard(3, 'T', '', other);
    expect(seen[0]?.getHeader('x-clstr-key')).toBe('other');
  });

  test('keeps the shard of the call, even if an option changes the envelope', async () => {
    const { client, seen } = await recording();
    await client.requestShard(3, 'T', 'x', (init) => ({ ...init, shard: 4, type: 'U', data: 'y' }));
    expect(seen[0]).toMatchObject({ shard: 3, type: 'U', data: Uint8Array.of(0x79) });
  });

  test('returns from `notifyKey` and `notifyShard` before the handler has run', async () => {
    const { client, seen, clock } = await recording();
    expect(client.notifyKey('user-123', 'UpdateUser', 'x', withHeader('a', 'b'))).toBe(undefined);
    expect(client.notifyShard(6, 'Tick')).toBe(undefined);
    expect(seen).toEqual([]);
    await clock.quiet();
    expect(seen.map(({ type, shard }) => [type, shard])).toEqual([
      ['UpdateUser', 5],
      ['Tick', 6],
    ]);
    expect({ ...seen[0]?.headers }).toEqual({ a: 'b', 'x-clstr-key': 'user-123' });
  });

  test('emits a failed notify on `failures$`', async () => {
    const { client, clock } = await setUp(() => {
      throw new Error('no');
    });
    const failures: NotifyFailure[] = [];
    const subscription = client.failures$.subscribe((failure) => failures.push(failure));
    client.notifyKey('user-123', 'UpdateUser', 'x');
    await clock.quiet();
    expect(failures).toMatchObject([
      { shard: 5, type: 'UpdateUser', error: { code: 'HANDLER_FAILED' } },
    ]);
    subscription.unsubscribe();
    client.notifyKey('user-123', 'UpdateUser', 'x');
    await clock.quiet();
    expect(failures).toHaveLength(1);
  });

  test('waits 5 s for an answer by default', async () => {
    const never: ServerHandler = () => new Promise<undefined>(() => {});
    const limits: readonly (readonly [Partial<ClientOptions>, RequestOptions, number])[] = [
      [{}, {}, 5_000],
      [{ timeoutMs: 700 }, {}, 700],
      [{ timeoutMs: 700 }, { timeoutMs: 40 }, 40],
      [{ timeoutMs: 700 }, { timeoutMs: undefined }, 700],
      [{ envelopeOptions: [withTtl(9_000)] }, {}, 9_000],
      [{ envelopeOptions: [withTtl(9_000)] }, { timeoutMs: 300 }, 300],
    ];
    for (const [options, call, limitMs] of limits) {
      const { client, clock } = await setUp(never, options);
      let failure: unknown;
      void failureOf(client.requestKey('k', 'T', '', call)).then((error) => {
        failure = error;
      });
      await clock.pass(limitMs - 1);
      expect(failure).toBe(undefined);
      await clock.pass(1);
      expect(failure).toBeInstanceOf(RequestTimeoutError);
      expect(failure).toMatchObject({ timeoutMs: limitMs });
      // Let the timeouts of the handlers pass too.
      await clock.pass(40_000);
    }
  });

  test('cancels a request with a signal', async () => {
    const { client, clock } = await setUp(({ type }) =>
      type === 'T' ? new Promise<undefined>(() => {}) : 'x',
    );
    const controller = new AbortController();
    const { signal } = controller;
    const failed = failureOf(client.key('k', { signal }).request({ messageType: 'T' }));
    await clock.quiet();
    controller.abort();
    expect(await failed).toBeInstanceOf(RequestCancelledError);
    expect(await failureOf(client.requestKey('k', 'T', '', { signal }))).toMatchObject({
      delivered: 'no',
    });
    await clock.pass(30_000);
  });

  test('gives a request made with `within` the deadline of the outer handler, and ends it with that handler', async () => {
    let inner: HandlerContext | null = null;
    let innerFailure: Promise<unknown> = Promise.resolve();
    const { client, clock } = await setUp(({ type }, context) => {
      if (type === 'outer') {
        innerFailure = failureOf(client.requestKey('b', 'inner', '', { within: context }));
        return new Promise<undefined>(() => {});
      }
      inner = context;
      return new Promise<undefined>(() => {});
    });
    const asked = failureOf(client.requestKey('a', 'outer', '', { timeoutMs: 100 }));
    await clock.pass(60);
    expect((inner as HandlerContext | null)?.remainingMs()).toBe(40);
    await clock.pass(60);
    expect(await asked).toBeInstanceOf(RequestTimeoutError);
    expect(await innerFailure).toSatisfy(
      (error: unknown) =>
        error instanceof RequestTimeoutError || error instanceof RequestCancelledError,
    );
    expect((inner as HandlerContext | null)?.signal.aborted).toBe(true);
    await clock.pass(60_000);
  });

  test('does not send a request from a handler that has timed out', async () => {
    const contexts: HandlerContext[] = [];
    const { client, clock } = await setUp((_envelope, context) => {
      contexts.push(context);
      return new Promise<undefined>(() => {});
    });
    const asked = failureOf(client.requestKey('a', 'outer', '', { timeoutMs: 100 }));
    await clock.pass(100);
    await asked;
    const within = contexts[0];
    expect(await failureOf(client.requestKey('b', 'inner', '', { within }))).toMatchObject({
      ...{ code: 'REQUEST_CANCELLED', delivered: 'no', cause: { code: 'REQUEST_CANCELLED' } },
    });
    expect(contexts).toHaveLength(1);
  });

  test('refuses malformed node information', async () => {
    for (const text of ['{', '5', '{"node_id":1,"shards":[]}', '{"node_id":"a","shards":["1"]}']) {
      const transport = createMemoryTransport(onTestFinished);
      await transport.subscribeShard(0, () => text);
      const client = new Client({ transport, numShards: 1 });
      expect(await failureOf(client.shard(0).getNodeInfo())).toMatchObject({
        ...{ code: 'INVALID_PAYLOAD', of: 'output', type: 'clstr.node.info' },
      });
    }
  });

  test('refuses invalid keys and shards', async () => {
    const { client } = await recording();
    expect(await failureOf(client.requestKey('', 'T'))).toBeInstanceOf(KeyRequiredError);
    expect(await failureOf(client.requestKey('\ud800', 'T'))).toBeInstanceOf(UnhashableTextError);
    expect(thrownBy(() => client.notifyKey('', 'T'))).toBeInstanceOf(KeyRequiredError);
    expect(thrownBy(() => client.key(''))).toBeInstanceOf(KeyRequiredError);
    for (const shard of [16, -1, 0.5]) {
      expect(await failureOf(client.requestShard(shard, 'T'))).toBeInstanceOf(InvalidShardError);
      expect(thrownBy(() => client.shard(shard))).toBeInstanceOf(InvalidShardError);
      expect(thrownBy(() => client.notifyShard(shard, 'T'))).toMatchObject({
        message: `There is no shard ${shard}: they are numbered 0 to 15`,
      });
    }
  });

  test('fails at once when the shard has no subscriber', async () => {
    const transport = createMemoryTransport(onTestFinished);
    const client = new Client({ transport, numShards: 16 });
    expect(await failureOf(client.requestKey('k', 'T'))).toBeInstanceOf(NoShardSubscriberError);
  });

  test('refuses unknown call options', async () => {
    const { client } = await recording();
    const misspelt: object = { timeout: 5 };
    const failure = await failureOf(client.requestKey('k', 'T', '', misspelt));
    expect(failure).toBeInstanceOf(InvalidShardingOptionError);
    expect(failure).toMatchObject({
      reason: 'unknown option "timeout"; did you mean "timeoutMs"?',
    });
    expect(thrownBy(() => client.key('k', misspelt))).toBeInstanceOf(InvalidShardingOptionError);
  });
});

test.each<readonly [string, Partial<ClientOptions> | object, string]>([
  ['no transport', { transport: undefined }, 'transport is required, got undefined'],
  ['no shards', { numShards: 0 }, 'numShards must be 1 or more'],
  ['no number of shards', { numShards: undefined }, 'got undefined'],
  ['a seed with a NUL', { seed: '\0' }, 'holds a NUL'],
  ['options that are none', { envelopeOptions: [{}] }, 'must be an array of functions'],
  ['no time', { timeoutMs: 0 }, 'timeoutMs must be more than 0 ms, got 0'],
  ['a misspelt option', { numShard: 16 }, 'unknown option "numShard"; did you mean "numShards"?'],
])('a client with %s is refused', (_name, options, text) => {
  const transport = createMemoryTransport(onTestFinished);
  expect(() => new Client({ transport, numShards: 16, ...options })).toThrow(text);
});

test('a test cluster does not start on a transport that is closed', async () => {
  const transport = createMemoryTransport(onTestFinished);
  await transport.close();
  expect(await failureOf(createTestCluster(transport, 2, 16, '', () => 'x'))).toMatchObject({
    ...{ code: 'SUBSCRIBE_FAILED', cause: { code: 'TRANSPORT_CLOSED' } },
  });
});

test('a scoped client keeps its target, and its key stays out of copies and JSON', async () => {
  const { client } = await setUp(() => undefined);
  const scoped = client.key('user-1');
  expect(Reflect.set(scoped, 'key', 'user-2')).toBe(false);
  expect(Reflect.set(scoped, 'shard', 99)).toBe(false);
  expect(scoped.key).toBe('user-1');
  expect(JSON.stringify(scoped)).toBe('{}');
});
