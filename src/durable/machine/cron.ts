/** `cron`: a delay that ends at the next match of a schedule. */
import { Cron } from 'croner';
import type { AnyActorRef } from 'xstate';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { clockOf } from '../../xstate/actors.ts';
import { now } from './now.ts';

export interface Schedule {
  /** The pattern and the time zone as one string, for use in warnings. */
  readonly text: string;
  matchAfter(date: number): number;
}

/**
 * The property under which `cron` attaches its schedule to the delay function. It is a registered
 * symbol, because the CLI and the user's module may load different copies of this package.
 */
const SCHEDULE = Symbol.for('chartmesh.cron');

/** The schedule of a delay that `cron` has returned; undefined for any other delay. */
export function scheduleIn(delay: unknown): Schedule | undefined {
  return typeof delay === 'function' ? Reflect.get(delay, SCHEDULE) : undefined;
}

/**
 * Creates a delay for `setup({ delays })` that ends at the next match of a five-field cron pattern,
 * in an IANA time zone.
 *
 * @throws InvalidArgumentError at once, for an unknown zone or a pattern that never matches
 */
export function cron(
  pattern: string,
  timeZone: string,
): (args: { readonly self: AnyActorRef }) => number {
  checkZone(timeZone);
  const schedule = scheduleOf(pattern, timeZone);
  const matchAfter = (date: number): number => {
    const match = schedule.nextRun(new Date(date));
    if (match === null) throw wrongPattern(pattern, 'never matches');
    return match.getTime();
  };
  // Fail early if the pattern never matches. Any start date works, since the pattern has no year
  // field.
  matchAfter(0);
  const delay = ({ self }: { readonly self: AnyActorRef }) => {
    const date = now(self);
    // An entity sets the deadline to `wallNow()` plus the returned delay. So subtract `wallNow()`,
    // which puts the deadline exactly on the cron match. `date` can be ahead of `wallNow()`,
    // because `now()` does not go back before the deadline of a delay that has fired. Subtracting
    // `date` would then make the delay fire too early.
    return matchAfter(date) - (clockOf(self).wallNow?.() ?? date);
  };
  const value: Schedule = { text: `'${pattern}' in ${timeZone}`, matchAfter };
  return Object.defineProperty(delay, SCHEDULE, { value });
}

function scheduleOf(pattern: string, timezone: string): Cron {
  // The library croner would parse a string with a colon as a single date, so refuse it.
  if (typeof pattern !== 'string' || pattern.includes(':')) {
    throw wrongPattern(pattern, "must have five fields, as in '0 3 * * *'");
  }
  try {
    // With croner's default `fixedTimeRule`, a pattern such as `30 2,14 * * *` would skip a run
    // when daylight saving time starts, and run twice when it ends.
    return new Cron(pattern, { timezone, mode: '5-part', fixedTimeRule: 'no-wildcard' });
  } catch (error) {
    throw wrongPattern(pattern, `is not understood (${error})`);
  }
}

/** Requires a time zone: croner would default to the process's, which may differ between nodes. */
function checkZone(timeZone: string): void {
  if (typeof timeZone === 'string' && isZone(timeZone)) return;
  const reason = `cron takes an IANA zone, such as 'Europe/Prague' or 'UTC', got ${preview(timeZone)}`;
  throw new InvalidArgumentError(reason, 'timeZone');
}

function isZone(timeZone: string): boolean {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    return true;
  } catch {
    return false;
  }
}

function wrongPattern(pattern: unknown, fault: string): InvalidArgumentError {
  return new InvalidArgumentError(`the pattern ${preview(pattern)} of cron ${fault}`, 'pattern');
}
