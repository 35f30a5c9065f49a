import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { expect, onTestFinished, test } from 'vitest';
import { NoShardSubscriberError } from '../../../../src/errors/sharding.ts';
import {
  KIND,
  readAnswer,
  readTake,
  writeAnswer,
  writeTake,
} from '../../../../src/sharding/carriers/nats/frame.ts';
import { partsOf } from '../../../../src/sharding/carriers/nats/parts.ts';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { writeFailure } from '../../../../src/sharding/envelope/failure.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';
import { PatientClock } from '../../patient-clock.ts';

const news = new Envelope({ shard: 7, type: 'news', data: Buffer.alloc(2_000_000) });

/**
 * Opens a transport with a paused clock, and a plain NATS client that receives the offers for shard
 * 7. An offer announces a large message, whose parts follow once a subscriber accepts it.
 */
async function setUp() {
  const server = await NatsServer.start();
  const clock = new PatientClock();
  const near = await natsTransport({ servers: server.url, clock });
  const stranger = await connect({ servers: server.url, maxReconnectAttempts: -1 });
  onTestFinished(async () => {
    await Promise.all([near.close({ timeoutMs: 0 }), clock.pass(10_000)]);
    await stranger.close();
    await server.kill();
  });
  const failures: string[] = [];
  near.onNotifyFailure(({ shard, type, error }) =>
    failures.push(`${shard} ${type} ${error.code} ${error.delivered}`),
  );
  const offers: Msg[] = [];
  stranger.subscribe('chartmesh.shard.7', { callback: (_, offer) => void offers.push(offer) });
  await stranger.flush();
  const offered = async () => {
    await expect.poll(() => offers.length).toBe(1);
    return offers[0];
  };
  return { server, clock, near, stranger, failures, offered };
}

/**
 * Offers a large message of this size to shard 7. Returns the replies, and the subject to which the
 * parts should be sent.
 */
async function offering(stranger: NatsConnection, bytes: number) {
  const heard: Uint8Array[] = [];
  stranger.subscribe('offering', { callback: (_, { data }) => void heard.push(data) });
  const offer = Buffer.alloc(5, KIND.offer);
  offer.writeUInt32LE(bytes, 1);
  stranger.publish('chartmesh.shard.7', offer, { reply: 'offering' });
  await expect.poll(() => heard.length).toBe(1);
  return { heard, subject: readTake(heard[0] ?? new Uint8Array(0)) };
}

describeNats('a message that exceeds the maximum payload of NATS, and does not arrive,', () => {
  test('fails with `NO_SHARD_SUBSCRIBER` when no subscriber has accepted it for 10 s, both as a notify and as a request', async () => {
    const { near, clock, failures, offered } = await setUp();
    near.notify(news);
    await offered();
    const failure = failureOf(near.request(news, { timeoutMs: 60_000 }));
    await clock.pass(9_999);
    expect(failures).toEqual([]);
    await clock.pass(1);
    expect(failures).toEqual(['7 news NO_SHARD_SUBSCRIBER no']);
    expect(await failure).toMatchObject({ code: 'NO_SHARD_SUBSCRIBER' });
  });

  test('is reported as failed only once if the connection is lost before a subscriber accepts it', async () => {
    const { server, near, stranger, failures, offered } = await setUp();
    near.notify(news);
    const offer = await offered();
    await server.kill();
    await expect.poll(() => failures).toEqual(['7 news TRANSPORT_DOWN no']);
    await server.restart();
    await near.subscribeShard(8, () => 'back');
    await expect.poll(() => stranger.flush().then(() => 'back', String)).toBe('back');
    const refusal = writeAnswer({ failure: writeFailure(new NoShardSubscriberError(7)) });
    stranger.publish(offer?.reply ?? '', refusal);
    await stranger.flush();
    await near.request(new Envelope({ shard: 8, type: 'x' }));
    expect(failures).toEqual(['7 news TRANSPORT_DOWN no']);
  });

  test('is reported as `TRANSPORT_CLOSED` if no subscriber accepts it before `close` times out', async () => {
    const { near, clock, failures, offered } = await setUp();
    near.notify(news);
    await offered();
    const closed = near.close();
    await clock.pass(5_000);
    await closed;
    expect(failures).toEqual(['7 news TRANSPORT_CLOSED no']);
  });

  test('is reported when its parts cannot be sent to the requested subject', async () => {
    const { near, failures, offered } = await setUp();
    near.notify(news);
    const offer = await offered();
    offer?.respond(writeTake('no subject'));
    await expect.poll(() => failures).toEqual(['7 news TRANSPORT_DOWN no']);
  });

  test('is refused by the receiver when no part has arrived for 10 s, or when a part is missing', async () => {
    const { near, clock, stranger } = await setUp();
    await near.subscribeShard(7, () => 'x');
    for (const isMissing of [false, true]) {
      const { heard, subject } = await offering(stranger, 10);
      const [, second] = partsOf(Buffer.alloc(10), KIND.part, 14);
      if (isMissing && second) stranger.publish(subject, second);
      else await clock.pass(10_000);
      await expect.poll(() => heard.length).toBe(2);
      expect(readAnswer(heard[1] ?? new Uint8Array(0))).toMatchObject({
        failure: { code: 'NO_SHARD_SUBSCRIBER', delivered: 'no' },
      });
    }
  });
});
