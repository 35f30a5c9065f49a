import { expect, test } from 'vitest';
import { play } from '../../campaigns/deploys/play.ts';
import { allOrFew } from '../support/cases.ts';

// In 7, 23 and 55, a restarted seed first meets a node that lacks the link to the singleton. In 72,
// only the voters know whose link was reset, and in 20, a node loses the links to all who know the
// holder. In 119, a node joins beside one that stops and pauses. In 300000002, a paused node sends a
// state to a next owner that has released the shard over five seconds before.
test.each(allOrFew([1, 2, 3, 4, 7, 20, 23, 55, 72, 119, 300000002], [20, 55, 72, 119]))(
  'deploys beside faults of links and pauses lose no state and reorder no key, with seed %i',
  async (seed) => {
    const { finding, detail, events, calls } = await play(seed);
    expect(finding, detail).toBeNull();
    expect(Math.min(events, calls)).toBeGreaterThan(100);
  },
);
