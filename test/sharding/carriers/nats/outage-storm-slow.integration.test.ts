import { setTimeout as wait } from 'node:timers/promises';
import { connect } from '@nats-io/transport-node';
import { expect, test } from 'vitest';
import {
  NoShardSubscriberError,
  ShardingError,
  TransportClosedError,
  TransportDownError,
} from '../../../../src/errors/sharding.ts';
import { Client } from '../../../../src/sharding/client/client.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { Node } from '../../../../src/sharding/node/node.ts';
import { shardsForNode } from '../../../../src/sharding/shards/ownership.ts';
import { describeNats } from '../../../support/nats-server.ts';
import { measure } from '../../../support/timing.ts';
import { until } from '../../../support/until.ts';
import { failureOf } from '../../failure-of.ts';
import { ask, open, startServer } from './outage-storm.fixtures.ts';

const NODE_IDS = ['node-1', 'node-2', 'node-3'];

interface Outcome {
  readonly id: string;
  readonly error: ShardingError | null;
  readonly tookMs: number;
}

/** Sends requests one after another, without retries, until stopped. */
async function load(client: Client, name: string, outcomes: Outcome[], signal: AbortSignal) {
  for (let count = 0; !signal.aborted; count += 1) {
    const id = `${name}-${count}`;
    const begun = performance.now();
    const error = await client.requestKey(id, 'work', id).then(
      () => null,
      (thrown: unknown) => (thrown instanceof ShardingError ? thrown : Promise.reject(thrown)),
    );
    outcomes.push({ id, error, tookMs: performance.now() - begun });
    if (error) await wait(1);
  }
}

describeNats('when the NATS server is unavailable', () => {
  test('requests fail with `TRANSPORT_DOWN`, succeed again once the server is back, and never run twice', async () => {
    const server = await startServer();
    const servers = server.url;
    const runs = new Map<string, number>();
    for (const nodeId of NODE_IDS) {
      const shards = shardsForNode(nodeId, NODE_IDS, 64);
      const handler = async ({ data }: Envelope) => {
        const id = Buffer.from(data).toString();
        runs.set(id, (runs.get(id) ?? 0) + 1);
        await wait(1);
      };
      const node = new Node({ nodeId, transport: await open({ servers }), shards, handler });
      void node.run();
      await node.started;
    }
    const outcomes: Outcome[] = [];
    const controller = new AbortController();
    const clients = [await open({ servers }), await open({ servers })].map(
      (transport) => new Client({ transport, numShards: 64 }),
    );
    const loads = clients.flatMap((client, number) =>
      Array.from({ length: 8 }, (_, lane) =>
        load(client, `${number}-${lane}`, outcomes, controller.signal),
      ),
    );
    const answered = () => outcomes.filter(({ error }) => error === null).length;
    const refused = () => outcomes.filter(({ error }) => error?.delivered === 'no').length;

    for (let outage = 0; outage < 3; outage += 1) {
      const before = [answered(), refused()] as const;
      await until(() => answered() > before[0] + 200);
      await server.kill();
      await until(() => refused() > before[1] + 50);
      const during = answered();
      await server.restart();
      await until(() => answered() > during + 200);
    }
    controller.abort();
    await Promise.all(loads);

    const failures = outcomes.filter(({ error }) => error !== null);
    const codes = new Set(failures.map(({ error }) => `${error?.code} ${error?.delivered}`));
    expect(codes).toContain('TRANSPORT_DOWN no');
    expect(codes).toContain('TRANSPORT_DOWN maybe');
    // A node may reconnect a moment later than a client.
    codes.delete('NO_SHARD_SUBSCRIBER no');
    expect([...codes].sort()).toEqual(['TRANSPORT_DOWN maybe', 'TRANSPORT_DOWN no']);
    measure('NATS outage: requests fail', Math.max(...failures.map(({ tookMs }) => tookMs)));
    expect(Math.max(...runs.values())).toBe(1);
    const neverLeft = failures.filter(({ error }) => error?.delivered === 'no');
    expect(neverLeft.filter(({ id }) => runs.has(id))).toEqual([]);
  });

  test('when a node dies, its running request times out, and later ones find no subscriber', async () => {
    const { url } = await startServer();
    const connection = await connect({ servers: url });
    const [near, far, other] = [
      await open({ servers: url }),
      await open({ connection }),
      await open({ servers: url }),
    ];
    await far.subscribeShard(7, () => new Promise<undefined>(() => {}));
    const failed = failureOf(ask(near, 'x', 300));
    await until(() => far.load().working === 1);
    await connection.close();
    // The server may pass a request on before noticing the end of the subscriber's connection.
    await until(
      async () => (await failureOf(ask(near, 'x', 100))) instanceof NoShardSubscriberError,
      { everyMs: 5 },
    );
    const begun = performance.now();
    expect(await failureOf(ask(near))).toMatchObject({
      ...{ code: 'NO_SHARD_SUBSCRIBER', delivered: 'no' },
    });
    measure('NATS: a request to a dead node fails', performance.now() - begun);
    expect(await failed).toMatchObject({
      ...{ code: 'REQUEST_TIMEOUT', timeoutMs: 300, delivered: 'maybe' },
    });
    await other.subscribeShard(7, () => 'seven');
    expect(Buffer.from(await ask(near)).toString()).toBe('seven');
  });

  test('`subscribeShard` waits until the server is back, but `close` does not', async () => {
    const server = await startServer();
    const [near, far, third] = await Promise.all(
      [1, 2, 3].map(() => open({ servers: server.url })),
    );
    if (!near || !far || !third) throw new Error('three were opened');
    await far.subscribeShard(7, () => 'seven');
    await server.kill();
    await until(async () => (await failureOf(ask(far))) instanceof TransportDownError, {
      everyMs: 5,
    });
    let isSubscribed = false;
    const subscribed = far
      .subscribeShard(8, () => 'eight')
      .then(() => {
        isSubscribed = true;
      });
    const given = failureOf(third.subscribeShard(9, () => 'nine'));
    await third.close();
    expect(await given).toBeInstanceOf(TransportClosedError);
    expect(isSubscribed).toBe(false);
    await server.restart();
    await subscribed;
    await until(() => ask(near).then(Boolean, () => false), { everyMs: 5 });
    const eight = await near.request(new Envelope({ shard: 8, type: 'x' }));
    expect(Buffer.from(eight).toString()).toBe('eight');
  });
});
