import { describe, expect, it } from 'vitest';
import { dialsFirst, hearsayDelays } from '../../src/membership/precedence.ts';
import { NODES } from './precedence.fixtures.ts';

describe('`dialsFirst`, which decides which of two nodes dials the other,', () => {
  it('chooses each node for about half of its peers', () => {
    const firsts = NODES.map((a) => NODES.filter((b) => a !== b && dialsFirst(a, b)).length);
    expect(Math.min(...firsts)).toBeGreaterThanOrEqual(35);
    expect(Math.max(...firsts)).toBeLessThanOrEqual(65);
  });
});

describe('a node known only by gossip', () => {
  it.each([
    [1, 8, 1],
    [8, 8, 1],
    [9, 8, 2],
    [100, 8, 13],
    [2_000, 8, 20],
  ])(
    'with %i nodes to dial and %i concurrent dials, gets %i times the usual delay in which to dial first',
    (...row) => {
      const [known, maxDials, delays] = row;
      expect(hearsayDelays(known, maxDials)).toBe(delays);
    },
  );
});
