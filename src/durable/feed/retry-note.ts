/**
 * Reads and writes the retry note: a string in the inbox row of a transition whose feed handler has
 * failed. It holds the retry state for all nodes, as `<failures> <time of the next attempt>`.
 */
import { FEEDS } from '../../limits/transitions.ts';
import type { WaitingEntry } from '../store/feed-session.ts';

/**
 * The retry note for a transition that was rolled back together with others, and may not be at
 * fault: 0 failures, and a next attempt at time 0. So the transition is retried at once, in a
 * transaction of its own.
 */
export const BLAMELESS = '0 0';

export function failuresOf({ note }: WaitingEntry): number {
  return numbersIn(note)[0];
}

/**
 * Returns the retry note after one more failure, such as '3 1767225600000': the number of failures,
 * and the time of the next attempt in ms since 1970. The backoff doubles with each failure.
 */
export function nextNote(entry: WaitingEntry, wallNow: number): string {
  const failures = failuresOf(entry);
  const backoffMs = Math.min(FEEDS.firstRetryMs * 2 ** failures, FEEDS.lastRetryMs);
  return `${failures + 1} ${Math.ceil(wallNow + backoffMs)}`;
}

/**
 * The time in ms until the next attempt. A wait far beyond the maximum backoff can only come from a
 * wrong clock, so it counts as 0.
 */
export function waitMsOf({ note }: WaitingEntry, wallNow: number): number {
  const waitMs = numbersIn(note)[1] - wallNow;
  return waitMs > 2 * FEEDS.lastRetryMs ? 0 : Math.max(0, waitMs);
}

function numbersIn(note: string | null): readonly [number, number] {
  const [, failures = 0, at = 0] = /^(\d{1,15}) (\d{1,15})$/.exec(note ?? '') ?? [];
  return [Number(failures), Number(at)];
}
