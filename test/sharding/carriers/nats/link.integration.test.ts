import { expect, test } from 'vitest';
import { writeRequest } from '../../../../src/sharding/carriers/nats/frame.ts';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { StagedConnection } from './link.fixtures.ts';

test('at most 64 MiB of answers are buffered for a server that does not read, and further answers are dropped', async () => {
  const connection = new StagedConnection();
  const transport = await natsTransport({ connection });
  await transport.subscribeShard(7, () => Buffer.alloc(1_000_000));
  const common = { exchange: 1, shard: 7, type: 'x', data: Buffer.alloc(0), headers: {} };
  const data = writeRequest({ ...common, ttlMs: 0, timeoutMs: 5_000 });
  const ask = () => {
    const message = { subject: 'chartmesh.shard.7', reply: 'somebody', data };
    connection.callbacks.get('chartmesh.shard.7')?.(null, message);
  };
  connection.reads = false;
  for (let count = 0; count < 100; count += 1) ask();
  expect(connection.published).toHaveLength(68);
  connection.reads = true;
  await connection.tell('disconnect');
  await connection.tell('reconnect');
  ask();
  expect(connection.published).toHaveLength(69);
  await transport.close();
});
