/**
 * Describes, for operators, a retention (`forgetAfterMs` or `history.keepMs`) that was shortened,
 * and does not yet apply to all older data.
 */
import { DURABLE } from '../limits/durable.ts';
import { durationText, UNIT_MS } from '../support/durations.ts';

export interface PendingShortening {
  readonly data: 'entities' | 'history';
  readonly keepMs: number;
  /** Null if there was no limit, or if none is recorded. */
  readonly formerMs: number | null;
  /** When the value came into force, in milliseconds since 1970. */
  readonly since: number;
  /** When it reaches the oldest data, in milliseconds since 1970. */
  readonly until: number;
}

/**
 * Formats a duration both in milliseconds, as in the user's code, and in a larger unit, which makes
 * a mistake obvious.
 */
function bothUnits(ms: number): string {
  return ms < UNIT_MS.s ? `${ms} ms` : `${ms} ms (${durationText(ms)})`;
}

function formerText(ms: number | null): string {
  if (ms === null) return 'no recorded limit';
  return ms >= DURABLE.maxKeptMs ? 'Infinity' : bothUnits(ms);
}

export function describeShortening({ data, keepMs, formerMs, since, until }: PendingShortening) {
  const [start, end] = [since, until].map((at) => new Date(at).toISOString());
  const option = data === 'entities' ? 'forgetAfterMs' : 'history.keepMs';
  const effect =
    data === 'entities'
      ? `Finished entities that are older than the new value are deleted with their history. Deletion begins at ${start} with those that finished last, and reaches all of them at ${end}.`
      : `From ${end} on, all history entries that are older than the new value are deleted.`;
  return {
    option,
    problem: `${option} is shortened from ${formerText(formerMs)} to ${bothUnits(keepMs)}. ${effect}`,
    remedy:
      'If that is a mistake, roll back: starting a node with the longer value cancels the deletion.',
  };
}
