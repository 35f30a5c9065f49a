import { describe, expect, it } from 'vitest';
import { dialsFirst } from '../../src/membership/precedence.ts';
import { NODES } from './precedence.fixtures.ts';

describe('`dialsFirst`, which decides which of two nodes dials the other,', () => {
  it('chooses exactly one node of every pair', () => {
    for (const a of NODES) {
      for (const b of NODES) {
        if (a !== b) expect(dialsFirst(a, b)).toBe(!dialsFirst(b, a));
      }
    }
  });
});
