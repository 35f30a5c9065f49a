import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readAnswer, writeRequest } from '../../../../src/sharding/carriers/nats/frame.ts';
import {
  type NatsTransportOptions,
  natsTransport,
} from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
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
});
