import { expect, test } from 'vitest';
import { Envelope } from '../../src/sharding/envelope/envelope.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';
import { failureOf } from '../sharding/failure-of.ts';

test("a test's memory transport closes as soon as the test ends, even with a request in flight", async () => {
  const ends: (() => Promise<void>)[] = [];
  const transport = createMemoryTransport((end) => ends.push(end));
  await transport.subscribeShard(1, () => new Promise<undefined>(() => {}));
  const asked = failureOf(transport.request(new Envelope({ shard: 1, type: 'x' })));
  expect(ends).toHaveLength(1);
  await ends[0]?.();
  expect(await asked).toMatchObject({ code: 'TRANSPORT_CLOSED' });
  expect(await failureOf(transport.request(new Envelope({ shard: 1, type: 'x' })))).toMatchObject({
    code: 'TRANSPORT_CLOSED',
  });
});
