import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  OwnershipTable,
  ownerOfShard,
  Scorer,
  shardsForNode,
} from '../../../src/sharding/shards/ownership.ts';
import { VECTORS } from '../vectors.ts';
import { tableOf } from './ownership.fixtures.ts';

function ownersOf(table: OwnershipTable): readonly (string | undefined)[] {
  return Array.from({ length: table.numShards }, (_, shard) => table.ownerOf(shard));
}

describe('the owners of shards', () => {
  test('match the test vectors of all 13 clusters', () => {
    expect(VECTORS.ownership).toHaveLength(13);
    for (const { nodes, numShards, seed, ...known } of VECTORS.ownership) {
      const owners = ownersOf(tableOf(nodes, numShards, seed));
      expect(owners.slice(0, 16)).toEqual(known.first16Owners);
      expect(createHash('sha256').update(owners.join('\n')).digest('hex')).toBe(known.ownersDigest);
      for (const [node, count] of Object.entries(known.ownedCount)) {
        const shards = shardsForNode(node, nodes, numShards, seed);
        expect(shards).toHaveLength(count);
        expect(shards.every((shard) => owners[shard] === node)).toBe(true);
      }
      expect(known.first16Owners.map((_, shard) => ownerOfShard(shard, nodes, seed))).toEqual(
        known.first16Owners,
      );
    }
  });

  test('do not depend on the order in which nodes join', async () => {
    const ids = ['node-1', 'node-2', 'node-3', ''];
    await fc.assert(
      fc.property(fc.shuffledSubarray(ids, { minLength: 4 }), (order) => {
        expect(ownersOf(tableOf(order, 64))).toEqual(ownersOf(tableOf(ids, 64)));
      }),
    );
  });
});

describe('when a node', () => {
  test('joins or leaves, the incrementally updated table equals one computed from scratch', async () => {
    const ids = ['a', 'b', 'c', 'd', '\ue000', '\u{10000}', ''];
    const steps = fc.array(fc.constantFrom(...ids), { minLength: 1, maxLength: 40, size: 'max' });
    await fc.assert(
      fc.property(steps, (toggled) => {
        const table = new OwnershipTable(32, 'seed');
        const present = new Set<string>();
        for (const id of toggled) {
          if (present.delete(id)) table.leave(id);
          else {
            present.add(id);
            table.join(id);
          }
        }
        const expected = Array.from({ length: 32 }, (_, shard) =>
          ownerOfShard(shard, [...present], 'seed'),
        );
        expect(ownersOf(table)).toEqual(expected);
      }),
    );
  });
});

// Hashing takes nearly all the time of a join or leave, so the test counts hashes instead of
// measuring time.
test('a tenth node costs one hash for each of 4,096 shards when it joins, and none when it leaves', () => {
  const table = tableOf(
    Array.from({ length: 9 }, (_, node) => `node-${node}`),
    4_096,
  );
  const scored = vi.spyOn(Scorer.prototype, 'score');
  onTestFinished(() => scored.mockRestore());
  expect(table.join('node-9')).toHaveLength(403);
  expect(scored).toHaveBeenCalledTimes(4_096);
  expect(table.leave('node-9')).toHaveLength(403);
  expect(scored).toHaveBeenCalledTimes(4_096);
});
