import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ShardingError } from '../../../../src/errors/sharding.ts';
import {
  type NatsTransportOptions,
  natsTransport,
} from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';
import { ask } from './strangers.fixtures.ts';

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

  test('malformed requests reach no handler, and a waiting sender is notified', async () => {
    const { stranger } = await eavesdrop();
    const [near, far] = [await open(), await open()];
    const handled: string[] = [];
    await far.subscribeShard(7, ({ type, data }) => {
      handled.push(type);
      return data;
    });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), async (bytes) => {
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

  test('a large request or notify is handled by exactly one of several subscribers, and a large request can be cancelled', async () => {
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

  test('no request stays pending, running or queued after any order of requests, cancels and closing', async () => {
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
      fc.property(plan, async ({ requests, nearAtMs, farAtMs }) => {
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
