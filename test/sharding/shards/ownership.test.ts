import { createHash } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { UnhashableTextError } from '../../../src/errors/sharding.ts';
import {
  OwnershipTable,
  ownerOfShard,
  Scorer,
  shardsForNode,
} from '../../../src/sharding/shards/ownership.ts';
import { VECTORS } from '../vectors.ts';

function tableOf(nodeIds: readonly string[], numShards: number, seed = ''): OwnershipTable {
  const table = new OwnershipTable(numShards, seed);
  for (const id of nodeIds) table.join(id);
  return table;
}

function ownersOf(table: OwnershipTable): readonly (string | undefined)[] {
  return Array.from({ length: table.numShards }, (_, shard) => table.ownerOf(shard));
}

describe('the owners of shards', () => {
  test('match the test vectors of all 13 clusters', { tags: 'slow' }, () => {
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

  test('are undefined without nodes, and never a node outside the list', () => {
    expect(ownerOfShard(0, [])).toBe(undefined);
    expect(shardsForNode('node-1', [], 16)).toEqual([]);
    expect(shardsForNode('node-9', ['node-1', 'node-2'], 16)).toEqual([]);
    expect(shardsForNode('node-1', ['node-1'], 0)).toEqual([]);
  });

  test('never include a node with an empty id if there is another node', () => {
    expect(shardsForNode('', ['', 'node-1'], 16)).toEqual([]);
    expect(shardsForNode('node-1', ['node-1', ''], 16)).toHaveLength(16);
    expect(ownerOfShard(3, ['', 'node-1'])).toBe('node-1');
  });

  test('are chosen from node ids in byte order, not in JavaScript string order', () => {
    expect(tableOf(['z', '\u{10000}', '\ue000', 'a'], 4).nodeIds).toEqual([
      ...['a', 'z', '\ue000', '\u{10000}'],
    ]);
  });

  test('do not depend on the order in which nodes join', { tags: 'slow' }, () => {
    const ids = ['node-1', 'node-2', 'node-3', ''];
    fc.assert(
      fc.property(fc.shuffledSubarray(ids, { minLength: 4 }), (order) => {
        expect(ownersOf(tableOf(order, 64))).toEqual(ownersOf(tableOf(ids, 64)));
      }),
    );
  });

  test.each([
    ['a node id with a NUL', () => ownerOfShard(0, ['a\0'])],
    ['half a pair in a node id', () => shardsForNode('a', ['a', '\ud800'], 16)],
    ['a seed with a NUL', () => new OwnershipTable(16, '\0')],
  ])('cannot be computed, and throw UnhashableTextError, with %s', (_name, call) => {
    expect(call).toThrow(UnhashableTextError);
  });
});

describe('when a node', () => {
  const { base, join, leave } = VECTORS.movement;

  test('joins, shards move only to that node: 58 of 256', () => {
    const table = tableOf(base, 256);
    const moved = table.join('node-4');
    expect(moved).toHaveLength(58);
    expect(join.moved).toBe(58);
    expect(table.shardsOf('node-4')).toEqual(moved);
    expect(table.join('node-4')).toEqual([]);
  });

  test('leaves, only its shards move: 88 of 256', () => {
    const table = tableOf(base, 256);
    const before = table.shardsOf('node-2');
    expect(table.leave('node-2')).toEqual(before);
    expect(before).toHaveLength(88);
    expect(table.nodeIds).toEqual(leave.nodes);
    expect(table.leave('node-2')).toEqual([]);
  });

  test('joins or leaves, the incrementally updated table equals one computed from scratch', {
    tags: 'slow',
  }, () => {
    const ids = ['a', 'b', 'c', 'd', '\ue000', '\u{10000}', ''];
    const steps = fc.array(fc.constantFrom(...ids), { minLength: 1, maxLength: 40, size: 'max' });
    fc.assert(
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
test('a tenth node costs one hash for each of 4,096 shards when it joins, and none when it leaves', {
  tags: 'slow',
}, () => {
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
