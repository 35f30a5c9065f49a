import { expect, test } from 'vitest';
import { play } from '../../campaigns/queues/play.ts';
import { allOrFew } from '../support/cases.ts';

// In 136, a turn that was waiting for its permit retries a batch that has failed in another turn.
test.each(allOrFew([3, 7, 136, 170], [3, 136]))(
  'a queue keeps its items, their order and its limits during faults, with seed %i',
  async (seed) => {
    const { finding, detail, calls } = await play(seed);
    expect(finding, detail).toBeNull();
    expect(calls).toBeGreaterThan(50);
  },
);
