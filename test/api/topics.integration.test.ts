import { expect, test } from 'vitest';
import { play } from '../../campaigns/topics/play.ts';
import { allOrFew } from '../support/cases.ts';

test('under random faults, a topic loses no message without reporting a gap', () => {
  for (let seed = 1; seed <= allOrFew(30, 5); seed += 1) {
    expect(play(seed).finding, `seed ${seed}`).toBeNull();
  }
});
