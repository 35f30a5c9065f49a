import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { KIND, readAnswer, writeRequest } from '../../../../src/sharding/carriers/nats/frame.ts';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { failureOf, thrownBy } from '../../failure-of.ts';
import { StagedConnection } from './link.fixtures.ts';

test('an answer that is given while disconnected is sent after reconnecting', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  let answer: (text: string) => void = () => {};
  await transport.subscribeShard(7, () => new Promise<string>((resolve) => (answer = resolve)));
  const common = { exchange: 1, shard: 7, type: 'x', data: Buffer.alloc(0), headers: {} };
  const data = writeRequest({ ...common, ttlMs: 0, timeoutMs: 5_000 });
  const message = { subject: 'chartmesh.shard.7', reply: 'somebody', data };
  connection.callbacks.get('chartmesh.shard.7')?.(null, message);
  await connection.tell('disconnect');
  answer('late');
  await setImmediate();
  expect(connection.published).toEqual([]);
  await connection.tell('reconnect');
  expect(connection.published).toEqual(['somebody']);
  await transport.close();
});

test('if the connection is lost while a large request arrives in parts, its sender is told after the reconnect that it was not delivered', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  await transport.subscribeShard(7, () => 'x');
  const data = Uint8Array.of(KIND.offer, 0, 0, 32, 0);
  const message = { subject: 'chartmesh.shard.7', reply: 'somebody', data };
  connection.callbacks.get('chartmesh.shard.7')?.(null, message);
  expect(connection.payloads.map(([kind]) => kind)).toEqual([KIND.take]);
  await connection.tell('disconnect');
  await connection.tell('reconnect');
  expect(connection.published).toEqual(['somebody', 'somebody']);
  expect(readAnswer(connection.payloads[1] ?? new Uint8Array(0))).toMatchObject({
    failure: { code: 'NO_SHARD_SUBSCRIBER', delivered: 'no' },
  });
  await transport.close();
});

test('a transport receives the answers to all its requests through one NATS inbox subscription', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  const asked = Array.from({ length: 200 }, (_, shard) =>
    failureOf(transport.request(new Envelope({ shard, type: 'x' }))),
  );
  expect(connection.published).toHaveLength(200);
  expect([...connection.callbacks.keys()]).toEqual([expect.stringMatching(/^_INBOX\..+\.\*$/)]);
  await transport.close({ timeoutMs: 0 });
  expect(
    new Set((await Promise.all(asked)).map((error) => Reflect.get(Object(error), 'code'))),
  ).toEqual(new Set(['TRANSPORT_CLOSED']));
});

test('at most 64 MiB of messages are buffered for a server that does not read, and more fail with `SHARD_OVERLOADED`', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  const data = Buffer.alloc(1_000_000);
  const notify = () => transport.notify(new Envelope({ shard: 7, type: 'news', data }));
  connection.reads = false;
  for (let count = 0; count < 68; count += 1) notify();
  expect(thrownBy(notify)).toMatchObject({ code: 'SHARD_OVERLOADED', full: 'carrier' });
  connection.reads = true;
  await connection.tell('disconnect');
  expect(thrownBy(notify)).toMatchObject({
    ...{ code: 'TRANSPORT_DOWN', delivered: 'no', carrier: 'NATS at staged' },
  });
  await connection.tell('reconnect');
  notify();
  await transport.close();
});

test('`onEnd` is called with the cause when the server revokes a subscription', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  const ended: string[] = [];
  await transport.subscribeShard(7, () => 'x', {
    onEnd: (cause) => ended.push(`seven: ${cause?.message}`),
  });
  const message = { subject: '', data: Buffer.alloc(0) };
  connection.callbacks.get('chartmesh.shard.7')?.(new Error('Permissions Violation'), message);
  expect(ended).toEqual(['seven: Permissions Violation']);
  await transport.close();
});

test('`subscribeShard` fails with `TRANSPORT_CLOSED` if the connection closes right after the server has confirmed the subscription', async () => {
  const connection = new StagedConnection();
  let isLast = false;
  const endOfTurn = (run: () => void) => {
    // The transport waits for the end of the tick in which the server has confirmed.
    if (isLast) void connection.close();
    systemClock.endOfTurn(run);
  };
  const transport = await natsTransport({ connection, clock: { ...systemClock, endOfTurn } });
  isLast = true;
  expect(await failureOf(transport.subscribeShard(7, () => 'x'))).toMatchObject({
    code: 'TRANSPORT_CLOSED',
  });
  await transport.close();
});

test.each([
  [{ prefix: 'a b' }, 'prefix must be a NATS subject without wildcards and spaces, got "a b"'],
  [{ prefix: '' }, 'prefix must be a NATS subject without wildcards and spaces, got ""'],
  [{ servers: [] }, 'servers must be one or more strings like host:port, got an array'],
  [{ servers: [''] }, 'servers must be one or more strings like host:port, got an array'],
  [{ servers: 4222 }, 'servers must be one or more strings like host:port, got 4222'],
  [{ inboxPrefix: 'a.*' }, /^inboxPrefix must be a NATS subject/],
  [{ servers: 'x' }, 'connection cannot be given together with servers, user, pass or token'],
  [{ maxWaitingRequests: 0 }, /^maxWaitingRequests must be/],
  [{ server: 'x' }, /^unknown option "server"; did you mean "servers"\?/],
])('`natsTransport` refuses the invalid options %o', async (options: object, reason) => {
  const connection = new StagedConnection();
  await expect(natsTransport({ connection, ...options })).rejects.toMatchObject({
    reason: reason instanceof RegExp ? expect.stringMatching(reason) : reason,
  });
});
