/**
 * What clstr-go promises about the shards of keys and the owners of shards. The expected numbers
 * were computed with Python's `hashlib.blake2b(digest_size=8)`, and not with the code under test.
 */
import { expect, test } from 'vitest';
import { shardFromString, shardsForNode } from '../../../src/sharding/index.ts';

const sharesOf = (depots: readonly string[], seed: string) =>
  Object.fromEntries(depots.map((depot) => [depot, shardsForNode(depot, depots, 12, seed)]));

test.each([
  ['locker-7', '', 490],
  ['locker-8', '', 398],
  ['skříňka', '', 426],
  ['locker-7', 'city', 558],
  ['locker-8', 'city', 118],
])('the key %s with the seed "%s" belongs to shard %i of 1,000', (key, seed, shard) => {
  expect(shardFromString(key, 1_000, seed)).toBe(shard);
});

test('each shard has one owner, in whichever order the nodes are listed', () => {
  const shares = { north: [0, 1, 3, 4, 6, 7, 10, 11], south: [2, 5, 8, 9] };
  expect(sharesOf(['north', 'south'], '')).toEqual(shares);
  expect(sharesOf(['south', 'north'], '')).toEqual(shares);
});

test('when a third node joins, the only shards that move are those that it takes', () => {
  expect(sharesOf(['north', 'south', 'east'], '')).toEqual({
    north: [0, 1, 4, 6, 7, 10, 11],
    south: [2, 5, 8],
    east: [3, 9],
  });
});

test('a seed changes the owners of the shards', () => {
  expect(sharesOf(['north', 'south'], 'city')).toEqual({
    north: [1, 2, 5, 8, 11],
    south: [0, 3, 4, 6, 7, 9, 10],
  });
});
