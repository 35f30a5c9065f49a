/** How operators address the scheduler of a kind, and what they see of it. */

const SUFFIX = '.schedule';
export const SCHEDULER_KEY = 'main';

export const schedulerNameOf = (kind: string): string => kind + SUFFIX;
export const schedulerIdOf = (kind: string): string => `${schedulerNameOf(kind)}/${SCHEDULER_KEY}`;

/** The kind whose scheduler would have this name; null if no scheduler can have it. */
export function scheduledKindOf(name: string): string | null {
  return name.endsWith(SUFFIX) ? name.slice(0, -SUFFIX.length) : null;
}

/** The times are in milliseconds since 1970. */
export interface ScheduleStatus {
  readonly pausedSince: number | null;
  /** Null while the scheduler is paused, halted or at work. */
  readonly nextAt: number | null;
}
