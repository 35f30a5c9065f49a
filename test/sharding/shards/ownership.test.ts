import { describe, expect, test } from 'vitest';
import { UnhashableTextError } from '../../../src/errors/sharding.ts';
import {
  OwnershipTable,
  ownerOfShard,
  shardsForNode,
} from '../../../src/sharding/shards/ownership.ts';
import { VECTORS } from '../vectors.ts';
import { tableOf } from './ownership.fixtures.ts';

describe('the owners of shards', () => {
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
});
