/**
 * The retry state in the row of a failed transition, shared by all nodes. Its format is `<failures>
 * <time of the next attempt>`.
 */
import { FEEDS } from '../../limits.ts';
import type { WaitingStep } from '../store/feed-session.ts';

/** The note of a transition that was rolled back with others. It is retried at once, and alone. */
export const BLAMELESS = '0 0';

export function failuresOf({ note }: WaitingStep): number {
  return numbersIn(note)[0];
}

/** The note after one more failure. */
export function nextNote(step: WaitingStep, wallNow: number): string {
  const failures = failuresOf(step);
  const backoffMs = Math.min(FEEDS.firstRetryMs * 2 ** failures, FEEDS.lastRetryMs);
  return `${failures + 1} ${Math.ceil(wallNow + backoffMs)}`;
}

/**
 * The time until the next attempt. A time far beyond the maximum backoff comes from a wrong clock,
 * and is ignored.
 */
export function waitMsOf({ note }: WaitingStep, wallNow: number): number {
  const waitMs = numbersIn(note)[1] - wallNow;
  return waitMs > 2 * FEEDS.lastRetryMs ? 0 : Math.max(0, waitMs);
}

function numbersIn(note: string | null): readonly [number, number] {
  const [, failures = 0, at = 0] = /^(\d{1,15}) (\d{1,15})$/.exec(note ?? '') ?? [];
  return [Number(failures), Number(at)];
}
