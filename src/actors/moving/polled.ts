import { MOVES } from '../../limits/moves.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';

/**
 * Resolves when the condition holds, or after `limitMs`. Machines rarely move between nodes, so a
 * move polls for its conditions, which spares every request the overhead of a completion callback.
 */
export async function polled(isDone: () => boolean, limitMs: number, clock: Clock): Promise<void> {
  const deadline = clock.now() + limitMs;
  while (!isDone() && clock.now() < deadline) await pause(clock, MOVES.pollMs);
}
