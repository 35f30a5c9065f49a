import { expect, test } from 'vitest';
import { play } from '../../campaigns/deploys/play.ts';
import { allOrFew } from '../support/cases.ts';

// In 13, 24, 27 and 61, a restarted seed first meets a node that cannot name all members.
test.each(allOrFew([1, 2, 3, 4, 5, 13, 24, 27, 61], [13, 27, 61]))(
  'overlapping stops, joins and broken links fork no room and reorder no key, with seed %i',
  async (seed) => {
    const { finding, detail, events, calls } = await play(seed);
    expect(finding, detail).toBeNull();
    expect(Math.min(events, calls)).toBeGreaterThan(100);
  },
);
