import { MOVES } from '../../limits/moves.ts';
import type { Clock } from '../../ports.ts';

/**
 * Resolves when the condition holds, or after `limitMs`. Moves are rare, so they poll, and requests
 * pay nothing for being awaited.
 */
export async function polled(isDone: () => boolean, limitMs: number, clock: Clock): Promise<void> {
  const deadline = clock.now() + limitMs;
  while (!isDone() && clock.now() < deadline) {
    await new Promise<void>((resolve) => clock.setTimeout(resolve, MOVES.pollMs));
  }
}
