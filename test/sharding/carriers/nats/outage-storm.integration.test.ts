import { connect } from '@nats-io/transport-node';
import { expect, test } from 'vitest';
import { TransportClosedError, TransportDownError } from '../../../../src/errors/sharding.ts';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { freePort } from '../../../support/free-port.ts';
import { describeNats } from '../../../support/nats-server.ts';
import { until } from '../../../support/until.ts';
import { failureOf, shardingFailureOf } from '../../failure-of.ts';
import { ask, open, startServer } from './outage-storm.fixtures.ts';

describeNats('when the NATS server is unavailable', () => {
  test('from the start, `natsTransport` rejects with `TransportDownError`', async () => {
    const port = await freePort();
    const failure = await shardingFailureOf(natsTransport({ servers: `127.0.0.1:${port}` }));
    expect(failure).toBeInstanceOf(TransportDownError);
    expect(failure).toMatchObject({
      ...{ carrier: `NATS at 127.0.0.1:${port}`, delivered: 'no' },
      cause: { message: 'connection refused' },
    });
  });
});

describeNats('a NATS connection that the caller has provided', () => {
  test('stays open when the transport is closed, without the subscriptions of the transport', async () => {
    const server = await startServer();
    const connection = await connect({ servers: server.url });
    const transport = await open({ connection, prefix: 'given' });
    await transport.subscribeShard(7, () => 'x');
    expect(Buffer.from(await ask(transport)).toString()).toBe('x');
    await transport.close();
    expect(connection.isClosed()).toBe(false);
    await expect(connection.request('given.shard.7')).rejects.toThrow('no responders');
    await connection.close();
  });

  test('ends subscriptions and requests when it is closed for good', async () => {
    const server = await startServer();
    const connection = await connect({ servers: server.url });
    const transport = await open({ connection });
    const ended: string[] = [];
    const handler = () => new Promise<undefined>(() => {});
    await transport.subscribeShard(7, handler, { onEnd: () => ended.push('seven') });
    const failed = failureOf(ask(transport));
    await until(() => transport.load().working === 1);
    await connection.close();
    expect(await failed).toMatchObject({ code: 'TRANSPORT_CLOSED', delivered: 'maybe' });
    expect(ended).toEqual(['seven']);
    expect(await failureOf(ask(transport))).toBeInstanceOf(TransportClosedError);
    expect(await failureOf(transport.subscribeShard(8, handler))).toBeInstanceOf(
      TransportClosedError,
    );
  });
});
