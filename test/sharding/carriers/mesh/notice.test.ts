import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readNotice, writeNotice } from '../../../../src/sharding/carriers/mesh/notice.ts';

const textOf = (shards: readonly number[]) =>
  Buffer.from(writeNotice({ shards, services: ['a'] })).toString();

test('the notice in which a node announces its shards is run-length encoded', () => {
  expect(textOf([])).toBe('{"runs":[],"services":["a"]}');
  expect(textOf([0, 1, 2, 7, 9, 10])).toBe('{"runs":[0,3,4,1,1,2],"services":["a"]}');
  expect(textOf(Array.from({ length: 4_096 }, (_, shard) => shard))).toBe(
    '{"runs":[0,4096],"services":["a"]}',
  );
});

test('any set of shards is the same after `writeNotice` and `readNotice`', async () => {
  const some = fc.uniqueArray(fc.nat({ max: 60 }), { maxLength: 60 });
  await fc.assert(
    fc.property(some, (given) => {
      const shards = given.sort((a, b) => a - b);
      expect(readNotice(writeNotice({ shards, services: [] }))).toEqual({ shards, services: [] });
    }),
  );
});

test.each([
  ['no JSON', '{', []],
  ['null', 'null', []],
  ['runs that are none', '{"runs":7,"services":{}}', []],
  ['a run of less than nothing', '{"runs":[5,-1]}', []],
  ['half a run', '{"runs":[1,1,5]}', [1]],
  ['more shards than there are', '{"runs":[4294967295,1]}', []],
  ['more shards than may be told', '{"runs":[0,65537]}', []],
])('`readNotice` returns only valid shards for a malformed notice: %s', (_name, text, shards) => {
  expect(readNotice(Buffer.from(text))).toEqual({ shards, services: [] });
});
