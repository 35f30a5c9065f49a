/**
 * Checks the guaranteed time to detect a silent node. With T as the heartbeat timeout, that is T to
 * 1.1 T on a healthy observer, and up to 3 T on an unhealthy one.
 */
import { expect } from 'vitest';
import type { ChildNode } from '../../support/child-node.ts';
import type { Down } from '../../support/journal.ts';
import { remark, speedGoal, within } from './figures.ts';
import { LATEST_MS, ROUNDING_MS, T } from './networks.ts';

/** Whether the observer considered itself healthy, and was not paused during the silence. */
function isWell({ observer: { journal }, down: { at, silenceMs } }: Verdict): boolean {
  const heardAt = at - (silenceMs ?? 0);
  const scores = journal.all((entry) =>
    entry.type === 'event' && entry.event.type === 'health.changed' && entry.at <= at
      ? entry.event.score
      : undefined,
  );
  const lates = journal.all((entry) =>
    entry.type === 'event' && entry.event.type === 'timer.late' ? entry.at : undefined,
  );
  return (scores.at(-1) ?? 0) === 0 && !lates.some((late) => late >= heardAt && late <= at);
}

export interface Verdict {
  readonly observer: ChildNode;
  readonly down: Down;
}

/**
 * Checks that each observer reported the node down for a heartbeat timeout, and not before
 * `limitMs`. Records the detection times of healthy and unhealthy observers as separate speed
 * goals.
 */
export function expectVerdicts(what: string, verdicts: readonly Verdict[], limitMs = T): void {
  const latestMs = LATEST_MS + Math.round(1.1 * (limitMs - T));
  const silences = (ofTheWell: boolean) =>
    verdicts
      .filter((verdict) => isWell(verdict) === ofTheWell)
      .map(({ down }) => down.silenceMs ?? Number.NaN);
  for (const { down } of verdicts) expect(down.reason).toBe('heartbeat_timeout');
  for (const silenceMs of silences(false)) {
    expect(silenceMs).toBeGreaterThanOrEqual(limitMs - ROUNDING_MS);
    speedGoal(`${what}, at an observer that is not well`, 3 * limitMs, silenceMs);
  }
  const ofTheWell = silences(true);
  if (ofTheWell.length > 0) within(what, [limitMs - ROUNDING_MS, latestMs], ofTheWell);
  else remark(`${what}: not measured, no observer was well.`);
}
