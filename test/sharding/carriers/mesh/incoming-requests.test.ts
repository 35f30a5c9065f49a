import { expect, test } from 'vitest';
import { IncomingRequests } from '../../../../src/sharding/carriers/mesh/incoming-requests.ts';
import { thrownBy } from '../../failure-of.ts';

test('a transport subscribes to at most 65,536 shards', () => {
  const incoming = new IncomingRequests(1_000);
  const subscriber = { deliver: () => null, onEnd: () => {}, ended: new Promise<void>(() => {}) };
  for (let shard = 0; shard < 65_536; shard += 1) incoming.add(shard, subscriber);
  expect(thrownBy(() => incoming.add(65_536, subscriber))).toMatchObject({
    reason: 'a mesh transport takes requests for at most 65536 shards',
  });
  incoming.add(7, { ...subscriber });
  expect(incoming.shards.at(-1)).toBe(65_535);
});
