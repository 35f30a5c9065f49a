import { expect, test } from 'vitest';
import { lab } from './burst-window.fixtures.ts';

test('the call after 100,000 pending ones is refused', () => {
  const { failed, burst } = lab();
  burst(100_001);
  expect(failed).toEqual(['j100000 overloaded at 0']);
});
