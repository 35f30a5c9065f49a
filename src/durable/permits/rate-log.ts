/**
 * The log of recently started attempts, by which the shared state of a `limit()` enforces its
 * rates. Start times are only ever rounded up, so rounding cannot let a rate be exceeded.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { Rate } from '../machine/limit.ts';
import { merged, type Starts, type StoreTime, sum } from './ledger-state.ts';

/** Adds `count` starts at the present time, and drops those that have left all windows. */
export function logStarts(
  old: Starts,
  count: number,
  rates: readonly Rate[],
  { earliest, latest }: StoreTime,
): Starts {
  const windows = rates.map(({ perMs }) => perMs).sort((a, b) => a - b);
  const [shortest] = windows;
  if (shortest === undefined) return [];
  const now = roundedUp(latest, stepOf(shortest));
  const kept = old.flatMap(([at, n]) => {
    const aged = agedTime(at, windows, earliest);
    // Clamp the times to now, in case the store's clock was set back.
    return aged === null ? [] : [[Math.min(aged, now), n] as const];
  });
  return [...merged([...kept, [now, count]])].sort(([a], [b]) => a - b);
}

/**
 * Rounds a logged start time more coarsely once it has left the shortest window, so that entries
 * merge and the log stays small. The rounding never moves the time back into a window that it has
 * left. Returns null if it has left all windows.
 */
function agedTime(at: number, windows: readonly number[], now: number): number | null {
  const next = windows.findIndex((windowMs) => at + windowMs > now);
  const [leftMs, nextMs] = [windows[next - 1], windows[next]];
  if (nextMs === undefined) return null;
  if (leftMs === undefined) return at;
  // Round to a power of two. Each is a multiple of the smaller ones, so the errors of repeated
  // rounding do not accumulate.
  const mostMs = Math.max(1, Math.min(stepOf(nextMs), now - leftMs - at));
  return roundedUp(at, 2 ** Math.floor(Math.log2(mostMs)));
}

const stepOf = (windowMs: number) => Math.ceil(windowMs / PERMITS.windowSteps);
const roundedUp = (time: number, stepMs: number) => Math.ceil(time / stepMs) * stepMs;

/**
 * Applies rates to a log. Returns:
 * - `room`: how many more attempts may start now.
 * - `waitMs`: the time until the oldest start leaves a window, which may make more room.
 */
export function rateRoom(starts: Starts, rates: readonly Rate[], now: number) {
  let [room, waitMs] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  let fullMs = 0;
  for (const { count, perMs } of rates) {
    const within = starts.filter(([at]) => at + perMs > now);
    const free = count - sum(within.map(([, n]) => n));
    const oldestMs = (within[0]?.[0] ?? now) + perMs - now;
    room = Math.min(room, free);
    waitMs = Math.min(waitMs, oldestMs);
    if (free <= 0) fullMs = Math.max(fullMs, oldestMs);
  }
  // While one window is full, room in the others is of no use.
  return { room, waitMs: Math.max(waitMs, fullMs) };
}
