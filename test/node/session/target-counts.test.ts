import { describe, expect, it } from 'vitest';
import { TargetCounts } from '../../../src/node/session/target-counts.ts';

describe('the counts of queued messages per target actor', () => {
  it('include a target until its last message is removed', () => {
    const counts = new TargetCounts();
    counts.add(7);
    counts.add(7);
    counts.remove(7);
    expect([counts.has(7), counts.has(8)]).toEqual([true, false]);
    counts.remove(7);
    expect(counts.has(7)).toBe(false);
    counts.add(7);
    expect(counts.has(7)).toBe(true);
  });

  it('stay bounded as targets come and go, and keep a target that still has a message', () => {
    const counts = new TargetCounts();
    counts.add(0);
    let most = 0;
    for (let target = 1; target <= 1_000; target += 1) {
      counts.add(target);
      counts.remove(target);
      most = Math.max(most, counts.size);
    }
    expect(most).toBe(66);
    expect(counts.has(0)).toBe(true);
  });
});
