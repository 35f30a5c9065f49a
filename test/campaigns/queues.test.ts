import { expect, test } from 'vitest';
import { play } from '../../campaigns/queues/play.ts';
import { allOrFew } from '../support/cases.ts';

test.each(allOrFew([2, 3, 4, 7], [3, 7]))(
  'a queue keeps its items, their order and its limits during faults, with seed %i',
  async (seed) => {
    const { finding, detail, calls } = await play(seed);
    expect(finding, detail).toBeNull();
    expect(calls).toBeGreaterThan(50);
  },
);
