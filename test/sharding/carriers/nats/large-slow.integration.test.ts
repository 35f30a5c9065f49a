import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';

/** The largest payload. 15 such requests may wait for a subscriber. */
const data = Buffer.alloc(4_194_304, 'x');

const textOf = (answer: Uint8Array) => Buffer.from(answer).toString();

describeNats('messages above the maximum payload of NATS', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await NatsServer.start();
  });
  afterAll(() => server.kill());

  async function open({ url } = server): Promise<CarriedTransport> {
    const transport = await natsTransport({ servers: url });
    onTestFinished(() => transport.close({ timeoutMs: 0 }));
    return transport;
  }

  test('free their buffer space when they are cancelled before a subscriber has taken them', async () => {
    const [near, far] = [await open(), await open()];
    await far.subscribeShard(7, ({ data }) => `${data.length}`);
    const envelope = new Envelope({ shard: 7, type: 'x', data });
    for (let count = 0; count < 20; count += 1) {
      const controller = new AbortController();
      const given = failureOf(near.request(envelope, { signal: controller.signal }));
      controller.abort();
      expect(await given).toMatchObject({ code: 'REQUEST_CANCELLED' });
    }
    expect(textOf(await near.request(envelope))).toBe('4194304');
  });

  test('free their buffer space when the server is lost while they are in flight', async () => {
    const own = await NatsServer.start();
    onTestFinished(() => own.kill());
    const [near, far] = [await open(own), await open(own)];
    await far.subscribeShard(7, ({ data }) => `${data.length}`);
    const ask = (data?: Uint8Array) =>
      near.request(new Envelope({ shard: 7, type: 'x', data }), { timeoutMs: 60_000 });
    const askAll = () => Array.from({ length: 15 }, () => ask(data).then(textOf, String));
    for (const turns of [0, 20]) {
      const asked = askAll();
      for (let turn = 0; turn < turns; turn += 1) await setImmediate();
      await own.kill();
      await Promise.all(asked);
      await own.restart();
      await expect.poll(() => ask().then(Boolean, () => false)).toBe(true);
    }
    expect(await Promise.all(askAll())).toEqual(Array(15).fill('4194304'));
  });
});
