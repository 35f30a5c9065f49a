import { expect, test } from 'vitest';
import { matchesOf } from '../../../src/console/views/matches.ts';

function matches(place: object, isLate: boolean) {
  const world = { matches: () => ({ get: async () => ({ value: 70, at: 2_000, isLate }) }) };
  const call = { world, place: { machine: 'entity:orders', ...place } };
  const total = { total: 90, states: { open: { count: 80 } }, ...(isLate && { countedAt: 1_000 }) };
  const page = { rows: [], next: 'o-50', sort: '@since' };
  return matchesOf(Object(call), Object(total), Object({}), Object(page));
}

test.each([
  [{}, 90, 1_000],
  [{ state: 'open' }, 80, 1_000],
  [{ keyPrefix: 'o' }, 70, 2_000],
])(
  'the number of matches for the filter %j includes `countedAt` only while the store answers late',
  async (place, count, countedAt) => {
    expect(await matches(place, false)).toEqual({ count, isAtLeast: false });
    expect(await matches(place, true)).toEqual({ count, isAtLeast: false, countedAt });
  },
);
