/**
 * Warns of an entity that still follows an old schedule: a `cron` pattern has changed since its
 * deadline was stored, or its key was removed from the option `keepAwake`.
 */
import { ScheduleChangedError } from '../../../errors/durable.ts';
import { scheduleIn } from '../../machine/cron.ts';
import type { Incompatibility, Placed } from './incompatibilities.ts';
import { own } from './migrations.ts';
import { pathString } from './reconcile-states.ts';
import type { After } from './reconcile-work.ts';

/**
 * How far a stored deadline may differ from the time that its `cron` pattern gives. The clock is
 * read once to compute the delay and again to store the deadline, so the two differ slightly. A
 * pattern's times are at least a minute apart, so this tolerance cannot confuse two of them.
 */
const TOLERANCE_MS = 30_000;

/**
 * Detects a changed `cron` pattern, by comparing a pending deadline with the pattern's next match
 * after `now`. With an unchanged pattern, the deadline is that next match. So the record need not
 * store the pattern.
 */
export function changedSchedule(
  { name, node }: After,
  due: number,
  now: number,
): Incompatibility | null {
  const schedule = scheduleIn(own(node.machine.implementations.delays, name));
  if (schedule === undefined || due - now <= TOLERANCE_MS) return null;
  const match = schedule.matchAfter(now);
  if (Math.abs(match - due) <= TOLERANCE_MS) return null;
  const [stored, wanted] = [due, match].map((date) => new Date(date).toISOString().slice(0, 16));
  return {
    reason: 'changed_schedule',
    name,
    ofOne: `its delay '${name}' ends at ${stored}Z, but the next match of ${schedule.text} is ${wanted}Z`,
    ofMany: `have a deadline for \`${name}\` that is not the next match of ${schedule.text}`,
    advice: 'to move the deadline,',
    part: `reschedule: ['${name}']`,
    state: pathString(node),
  };
}

export const NOT_KEPT_AWAKE: Placed = {
  reason: 'not_kept_awake',
  name: 'keepAwake',
  ofOne: 'its key is no longer in keepAwake, but its delays and invocations still run',
  ofMany: 'are no longer in `keepAwake`, with delays or invocations that still run',
  inside: [],
  remedy: 'forget the entity, or put its key back into keepAwake',
};

/** The warning that a node reports for a schedule that has changed or was removed. */
export function scheduleWarning({ ofOne, remedy }: Placed): ScheduleChangedError {
  return new ScheduleChangedError(ofOne, remedy);
}
