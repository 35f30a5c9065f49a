import { expect, test, vi } from 'vitest';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { openLoans } from './stored-counts.fixtures.ts';

test('an overview that is polled every second counts a kind with 1,000 entities only every five seconds', async () => {
  const { sim, view } = await openLoans(1_000);
  const count = vi.spyOn(MemorySession.prototype, 'count');
  for (let second = 0; second < 30; second += 1) {
    await sim.advance(400);
    await view('overview');
  }
  expect(count).toHaveBeenCalledTimes(6);
  count.mockRestore();
});
