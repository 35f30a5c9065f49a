import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { NoShardSubscriberError } from '../../../../src/errors/sharding.ts';
import { writeAnswer } from '../../../../src/sharding/carriers/nats/frame.ts';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { writeFailure } from '../../../../src/sharding/envelope/failure.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';
import { PatientClock } from '../../patient-clock.ts';

/** The largest payload. 15 such requests may wait for a subscriber. */
const data = Buffer.alloc(4_194_304, 'x');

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

  test('free their buffer space when they are refused', async () => {
    const [near, stranger] = [await open(), await connect({ servers: server.url })];
    onTestFinished(() => stranger.close());
    const failure = writeFailure(new NoShardSubscriberError(7));
    stranger.subscribe('chartmesh.shard.7', {
      callback: (_, message) => void message.respond(writeAnswer({ failure })),
    });
    await stranger.flush();
    for (let count = 0; count < 20; count += 1) {
      const asked = near.request(new Envelope({ shard: 7, type: 'x', data }));
      expect(await failureOf(asked)).toMatchObject({ code: 'NO_SHARD_SUBSCRIBER' });
    }
  });

  test('leave no timer behind when the connection is closed for good', async () => {
    const [connection, far] = [await connect({ servers: server.url }), await open()];
    const clock = new PatientClock();
    const near = await natsTransport({ connection, clock });
    await far.subscribeShard(7, ({ data }) => data);
    const answer = await near.request(new Envelope({ shard: 7, type: 'x', data }, clock));
    expect(answer.length).toBe(4_194_304);
    await connection.close();
    await clock.quiet();
    expect(clock.pending).toBe(0);
  });

  test('arrive when they are sent with `notify` right before the transport is closed', async () => {
    const [near, far] = [await open(), await open()];
    const handled: number[] = [];
    await far.subscribeShard(7, ({ data }) => void handled.push(data.length));
    for (let count = 0; count < 3; count += 1) {
      near.notify(new Envelope({ shard: 7, type: 'news', data }));
    }
    near.notify(new Envelope({ shard: 8, type: 'to nobody', data }));
    await near.close();
    await expect.poll(() => handled).toEqual([4_194_304, 4_194_304, 4_194_304]);
  });
});
