/**
 * Holds back the outcomes of stored events while their effects wait for the thread. A caller that
 * awaits each call is thereby paced, and finds the work of the actions done. Otherwise it would
 * pile up steps that are stored as started, and whose deadlines run, long before they can start.
 */
import { LINE } from '../../limits/line.ts';
import { SERVICES } from '../../limits/services.ts';
import type { Clock } from '../../ports.ts';
import type { Queue } from './requests/queue.ts';

/**
 * Holds those of the first `count` entries, but at most for `LINE.maxHoldMs` or half of a timeout,
 * because a stored event must not look like a failure. The returned function releases them.
 */
export function holdOutcomes(queue: Queue, count: number, clock: Clock): () => void {
  let held: (() => void)[] | null = [];
  let until = Number.POSITIVE_INFINITY;
  for (let index = 0; index < count; index += 1) {
    const entry = queue.at(index);
    const caller = entry?.caller;
    if (!entry || !caller?.wait) continue;
    const { arrivedAt, timeoutMs } = caller.wait;
    until = Math.min(until, arrivedAt + Math.min(SERVICES.lateShare * timeoutMs, LINE.maxHoldMs));
    entry.caller = {
      ...caller,
      settle(outcome) {
        if (held) held.push(() => caller.settle(outcome));
        else caller.settle(outcome);
      },
    };
  }
  const release = () => {
    const outcomes = held ?? [];
    held = null;
    clock.clearTimeout(timer);
    for (const settle of outcomes) settle();
  };
  const leftMs = until - clock.now();
  const timer = leftMs > 0 && Number.isFinite(leftMs) ? clock.setTimeout(release, leftMs) : null;
  if (timer === null) held = null;
  return release;
}
