import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ShardingError } from '../../../../src/errors/sharding.ts';
import { readAnswer, writeRequest } from '../../../../src/sharding/carriers/nats/frame.ts';
import {
  type NatsTransportOptions,
  natsTransport,
} from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/transport/carried-transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';

describeNats('on a NATS server that is shared with other clients', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await NatsServer.start();
  });
  afterAll(() => server.kill());

  async function open(options: NatsTransportOptions = {}): Promise<CarriedTransport> {
    const transport = await natsTransport({ servers: server.url, ...options });
    onTestFinished(() => transport.close({ timeoutMs: 0 }));
    return transport;
  }

  /** A client with a subscription to all subjects. */
  async function eavesdrop(): Promise<{ stranger: NatsConnection; heard: readonly Msg[] }> {
    const stranger = await connect({ servers: server.url });
    onTestFinished(() => stranger.close());
    const heard: Msg[] = [];
    stranger.subscribe('>', { callback: (_, message) => void heard.push(message) });
    await stranger.flush();
    return { stranger, heard };
  }

  const ask = (transport: CarriedTransport, data = '') =>
    transport
      .request(new Envelope({ shard: 7, type: 'x', data }))
      .then((answer) => Buffer.from(answer).toString());

  test('late, duplicate and unsolicited answers do no harm', async () => {
    const { stranger, heard } = await eavesdrop();
    const [near, far] = [await open(), await open()];
    await far.subscribeShard(7, ({ data }) => data);
    expect(await ask(near, 'one')).toBe('one');
    await stranger.flush();
    const answer = heard.find(({ subject }) => subject.startsWith('_INBOX.'));
    const inbox = answer?.subject.replace(/[^.]*$/, '') ?? '';
    for (const name of [answer?.subject ?? '', `${inbox}5~7`, `${inbox}x`, `${inbox}0~7~~`]) {
      stranger.publish(name, answer?.data);
      stranger.publish(name);
      for (let kind = 0; kind < 10; kind += 1) stranger.publish(name, Uint8Array.of(kind, 1, 2));
    }
    await stranger.flush();
    expect(await ask(near, 'two')).toBe('two');
    expect(near.load()).toMatchObject({ pending: 0, working: 0 });
    expect(near.load().lateAnswers).toBeGreaterThan(0);
  });

  test('malformed requests reach no handler, and a waiting sender is notified', {
    tags: 'slow',
  }, async () => {
    const { stranger } = await eavesdrop();
    const [near, far] = [await open(), await open()];
    const handled: string[] = [];
    await far.subscribeShard(7, ({ type, data }) => {
      handled.push(type);
      return data;
    });
    await fc.assert(
      fc.asyncProperty(fc.uint8Array({ maxLength: 40 }), async (bytes) => {
        // Random requests may be valid by chance.
        if (bytes[0] === 1 || bytes[0] === 2) return;
        stranger.publish('chartmesh.shard.7', bytes);
        stranger.publish('clstr.cancel.7', bytes);
        if (bytes[0] === 3) return;
        const { data } = await stranger.request('chartmesh.shard.7', bytes);
        expect(Buffer.from(data).toString()).toContain('INVALID_ENVELOPE');
      }),
      { numRuns: 200 },
    );
    expect(await ask(near, 'still here')).toBe('still here');
    expect(handled).toEqual(['x']);
  });

  test('a well-formed request with a header that is reserved reaches no handler', async () => {
    const { stranger } = await eavesdrop();
    const far = await open();
    const handled: string[] = [];
    await far.subscribeShard(7, ({ type }) => void handled.push(type));
    const common = { exchange: 1, shard: 7, type: 'x', data: Buffer.alloc(0) };
    const send = async (name: string) => {
      const headers = { [name]: 'x' };
      const bytes = writeRequest({ ...common, headers, ttlMs: 0, timeoutMs: 5_000 });
      return readAnswer((await stranger.request('chartmesh.shard.7', bytes)).data);
    };
    expect(await send('X-Clstr-A')).toMatchObject({
      failure: { code: 'RESERVED_HEADER', delivered: 'no', fields: { header: 'X-Clstr-A' } },
    });
    expect(handled).toEqual([]);
    expect(await send('x-clstr-key')).toEqual({ data: new Uint8Array(0) });
    expect(handled).toEqual(['x']);
  });

  test('if two nodes subscribe to the same shard, each message is handled by only one of them', async () => {
    const near = await open();
    const handled: string[] = [];
    for (const node of [await open(), await open()]) {
      await node.subscribeShard(7, ({ data }) => void handled.push(Buffer.from(data).toString()));
    }
    const numbers = Array.from({ length: 20 }, (_, number) => number);
    const asked = numbers.map((number) => ask(near, `asked ${number}`));
    for (const number of numbers) {
      near.notify(new Envelope({ shard: 7, type: 'x', data: `told ${number}` }));
    }
    await Promise.all(asked);
    // All other messages have arrived by then.
    await expect.poll(() => handled.length).toBeGreaterThanOrEqual(40);
    await near.close();
    await ask(await open());
    const all = numbers.flatMap((number) => [`asked ${number}`, `told ${number}`]);
    expect(handled.sort()).toEqual(['', ...all].sort());
  });

  test('a slow handler does not block other requests of its shard', async () => {
    const [near, far] = [await open(), await open({ maxConcurrentHandlers: 50 })];
    let open50: (text: string) => void = () => {};
    const all = new Promise<string>((resolve) => {
      open50 = resolve;
    });
    await far.subscribeShard(7, () => {
      // No handler ends before all have started.
      if (far.load().working === 50) open50('all at once');
      return all;
    });
    const answers = await Promise.all(Array.from({ length: 50 }, () => ask(near)));
    expect(new Set(answers)).toEqual(new Set(['all at once']));
  });

  test('a large request or notify is handled by exactly one of several subscribers, and a large request can be cancelled', {
    tags: 'slow',
  }, async () => {
    const large = 'x'.repeat(3_000_000);
    const nodes = [await open(), await open(), await open()];
    const near = await open();
    const handled: number[] = [];
    for (const node of nodes) {
      await node.subscribeShard(7, async ({ data }, { signal }) => {
        handled.push(data.length);
        if (data[0] !== 0x79) return data;
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        handled.push(0);
        return '';
      });
    }
    expect(await Promise.all([ask(near, large), ask(near, large)])).toEqual([large, large]);
    near.notify(new Envelope({ shard: 7, type: 'news', data: large }));
    await expect.poll(() => handled).toEqual([3_000_000, 3_000_000, 3_000_000]);
    const controller = new AbortController();
    const envelope = new Envelope({ shard: 7, type: 'x', data: `y${large}` });
    const cancelled = failureOf(near.request(envelope, { signal: controller.signal }));
    await expect.poll(() => handled.length).toBe(4);
    controller.abort();
    expect(await cancelled).toMatchObject({ code: 'REQUEST_CANCELLED' });
    await expect.poll(() => handled.at(-1)).toBe(0);
    const failures: string[] = [];
    near.onNotifyFailure(({ type, error }) => failures.push(`${type} ${error.code}`));
    near.notify(new Envelope({ shard: 8, type: 'to nobody', data: large }));
    await expect.poll(() => failures).toEqual(['to nobody NO_SHARD_SUBSCRIBER']);
  });

  test('no request stays pending, running or queued after any order of requests, cancels and closing', {
    tags: 'slow',
  }, async () => {
    const request = fc.record({
      workMs: fc.constantFrom(0, 0, 1, 5),
      afterMs: fc.nat({ max: 10 }),
      abortAfterMs: fc.option(fc.nat({ max: 10 })),
      timeoutMs: fc.integer({ min: 1, max: 20 }),
      bytes: fc.constantFrom(0, 10, 10, 1_200_000),
    });
    const plan = fc.record({
      requests: fc.array(request, { minLength: 10, maxLength: 40, size: 'max' }),
      nearAtMs: fc.option(fc.nat({ max: 20 })),
      farAtMs: fc.option(fc.nat({ max: 20 })),
    });
    const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
    await fc.assert(
      fc.asyncProperty(plan, async ({ requests, nearAtMs, farAtMs }) => {
        const [near, far] = await Promise.all([
          natsTransport({ servers: server.url }),
          natsTransport({ servers: server.url, maxConcurrentHandlers: 3 }),
        ]);
        await far.subscribeShard(7, async ({ type }) => {
          await later(Number(type));
          return type;
        });
        const asked = requests.map(async ({ workMs, afterMs, abortAfterMs, timeoutMs, bytes }) => {
          await later(afterMs);
          const controller = new AbortController();
          if (abortAfterMs !== null) setTimeout(() => controller.abort(), abortAfterMs);
          const { signal } = controller;
          const data = Buffer.alloc(bytes);
          const envelope = new Envelope({ shard: 7, type: `${workMs}`, data });
          return near.request(envelope, { timeoutMs, signal }).then(
            (answer) => expect(Buffer.from(answer).toString()).toBe(`${workMs}`),
            (error: unknown) => expect(error).toBeInstanceOf(ShardingError),
          );
        });
        const closeAt = async (transport: CarriedTransport, atMs: number | null) => {
          if (atMs === null) return;
          await later(atMs);
          await transport.close({ timeoutMs: 5 });
        };
        await Promise.all([closeAt(near, nearAtMs), closeAt(far, farAtMs), ...asked]);
        // Checked before the end, because closing would empty all tables.
        const nothing = { pending: 0, working: 0, waiting: 0 };
        expect(near.load()).toMatchObject(nothing);
        await expect.poll(() => far.load(), { interval: 1 }).toMatchObject(nothing);
        await Promise.all([near.close(), far.close()]);
      }),
      { numRuns: 20 },
    );
  });
});
