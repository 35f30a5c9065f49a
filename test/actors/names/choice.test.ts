import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { leastOf, memberFor } from '../../../src/actors/names/choice.ts';

const member = (number: number) => ({ id: `a@10.0.0.${number % 3}:4369/0a1b2c3d/${number}` });
const MEMBERS = Array.from({ length: 10 }, (_, i) => member(i + 1));
const KEYS = Array.from({ length: 10_000 }, (_, i) => `user-${i}`);

test('`memberFor` maps known keys to fixed group members, so that all releases agree', () => {
  const numbers = ['', 'a', 'b', 'user-1', 'user-2', 'žluťoučký'].map((key) =>
    MEMBERS.findIndex(({ id }) => id === memberFor(key, MEMBERS)?.id),
  );
  // Nodes of different releases must agree: these may never change.
  expect(numbers).toEqual([3, 9, 7, 8, 3, 2]);
});

test('`memberFor` spreads 10,000 keys evenly over ten members', () => {
  const counts = new Map<string, number>();
  for (const key of KEYS) {
    const id = memberFor(key, MEMBERS)?.id ?? 'nobody';
    counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  expect(counts.size).toBe(10);
  expect(Math.min(...counts.values())).toBeGreaterThan(900);
  expect(Math.max(...counts.values())).toBeLessThan(1_100);
});

test('when a member leaves, only its keys move to other members', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.nat({ max: 9 }), (key, gone) => {
      const before = memberFor(key, MEMBERS);
      const after = memberFor(key, MEMBERS.toSpliced(gone, 1));
      expect(after === before).toBe(before !== MEMBERS[gone]);
    }),
  );
});

test('when several group members have the lowest load, `leastOf` chooses the next of them in round-robin order', () => {
  const loads = [2, 1, 3, 1, 1];
  const chosen = [0, 1, 2, 3, 4].map((turn) =>
    leastOf([0, 1, 2, 3, 4], turn, (index) => loads[index] ?? 0),
  );
  expect(chosen).toEqual([1, 1, 3, 3, 4]);
});

test('`memberFor` and `leastOf` return undefined for a group without members', () => {
  expect(memberFor('key', [])).toBeUndefined();
  expect(leastOf([], 0, () => 0)).toBeUndefined();
});
