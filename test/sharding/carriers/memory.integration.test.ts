import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { memoryTransport } from '../../../src/sharding/carriers/memory.ts';
import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import { thrownBy } from '../failure-of.ts';

test('the memory transport accepts 20,000 messages in one tick, and refuses the next with `SHARD_OVERLOADED`', async () => {
  const transport = memoryTransport();
  const notify = () => transport.notify(new Envelope({ shard: 7, type: 'news' }));
  for (let count = 0; count < 20_000; count += 1) notify();
  expect(thrownBy(notify)).toMatchObject({
    ...{ code: 'SHARD_OVERLOADED', full: 'carrier', delivered: 'no', retryable: true },
  });
  await setImmediate();
  notify();
  await transport.close();
});
