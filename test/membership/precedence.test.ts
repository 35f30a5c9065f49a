import { describe, expect, it } from 'vitest';
import { NodeId } from '../../src/membership/node-id.ts';
import { dialsFirst, hearsayDelays } from '../../src/membership/precedence.ts';

const NODES = Array.from({ length: 100 }, (_, index) =>
  NodeId.parse(`n${index}@10.0.0.1:${4_369 + index}`),
);

describe('`dialsFirst`, which decides which of two nodes dials the other,', () => {
  it('chooses exactly one node of every pair', { tags: 'slow' }, () => {
    for (const a of NODES) {
      for (const b of NODES) {
        if (a !== b) expect(dialsFirst(a, b)).toBe(!dialsFirst(b, a));
      }
    }
  });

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
