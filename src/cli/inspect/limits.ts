/** `ls limits`, `pause` and `resume`. */

import { announcedKinds } from '../../durable/entities.ts';
import { limits, surveyLimits } from '../../durable/limits.ts';
import type { Rate } from '../../durable/machine/limit.ts';
import type { LimitStatus } from '../../durable/permits/limit-queries.ts';
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { ClusterError } from '../../errors.ts';
import { schedulerIdOf, schedulerNameOf } from '../../inventory/schedules.ts';
import { pauseText } from '../../operations/diagnosis/limit-findings.ts';
import { pauseKey, resumeKey } from '../../operations/queues/controls.ts';
import { durationText } from '../../support/durations.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Call, Command } from '../call/call.ts';
import { findQueue } from '../call/queue-target.ts';
import { operatorOf } from '../call/targets.ts';
import { changeInStore } from '../stores/stored-limits.ts';
import { readDuration } from '../terminal/durations.ts';
import { UsageError } from '../terminal/failures.ts';
import { sayOutcome } from './items.ts';

class UnlistedLimitsError extends ClusterError {
  readonly code = 'UNLISTED_LIMITS';
  readonly hint = 'To see which other limits those steps can use, read their `limit` function.';
}

class NoWorkerError extends ClusterError {
  readonly code = 'NO_WORKER';
  readonly hint =
    'Start a worker. Stored pauses still apply, and `pause LIMIT --store` needs no worker.';
}

export async function listLimits({ guest, kind, options, printer, note }: Call): Promise<void> {
  const { limits: all, gaps } = await surveyLimits(guest, options);
  if ((await announcedKinds(guest)).length === 0)
    note(new NoWorkerError('no node serves a kind, so the limits are not known'));
  const rateText = ({ count, perMs }: Rate) => `${count} per ${perMs / 1_000} s`;
  printer.list(
    all.filter(({ kinds }) => kind === '' || kinds.includes(kind)),
    {
      limit: ({ name }) => name,
      running: runningText,
      queued: ({ queued }) => queued,
      rate: ({ rates }) => rates.map((each) => `${each.used} of ${rateText(each)}`).join(', '),
      paused: ({ paused }) => (paused ? pauseText(paused, systemClock.wallNow()) : ''),
      kinds: ({ kinds }) => kinds.join(', '),
    },
    ['limit'],
  );
  for (const gap of gaps) {
    if (kind === '' || kind === gap.kind) note(new UnlistedLimitsError(gap.text));
  }
}

function runningText({ running, concurrency, perNode }: LimitStatus): string | number {
  const total = concurrency === null ? (running ?? '') : `${running} of ${concurrency}`;
  return perNode === undefined ? total : `${total}, up to ${perNode} per node`;
}

class UnstoredLimitError extends ClusterError {
  readonly code = 'UNSTORED_LIMIT';
  readonly hint =
    "Check the limit's name. A limit appears in the store only after a step has used it.";
}

export const pause: Command = {
  takes: ['LIMIT|QUEUE/KEY'],
  own: ['duration'],
  read: async (call) => pauseArgs(call),
  run: async (call) => {
    const { guest, target: name, options } = call;
    const args = pauseArgs(call);
    const { source, key } = await keyIn(call);
    if (source && args.ms !== undefined) throw new UsageError('--for applies only to a limit');
    if (source) return sayOutcome(call, await pauseKey(source, key));
    const earlier = (await limits(guest).list(options)).find((each) => each.name === name)?.paused;
    await limits(guest)
      .pause(name, { ...options, ...args })
      .catch((error: unknown) => changeUnlisted(call, error, 'pause', args));
    sayPaused(call, earlier);
  },
  withoutNodes: async (call) => {
    const isStored = await changeInStore(call, 'pause', pauseArgs(call));
    if (isStored) sayPaused(call);
    else noteUnstored(call);
    return isStored;
  },
};

export const resume: Command = {
  takes: ['LIMIT|QUEUE/KEY'],
  run: async (call) => {
    const { source, key } = await keyIn(call);
    if (source) return sayOutcome(call, await resumeKey(source, key, systemClock));
    await limits(call.guest)
      .resume(call.target, call.options)
      .catch((error: unknown) => changeUnlisted(call, error, 'resume'));
    sayResumed(call);
  },
  withoutNodes: async (call) => {
    const isStored = await changeInStore(call, 'resume');
    if (isStored) sayResumed(call);
    else noteUnstored(call);
    return isStored;
  },
};

/** `source` is undefined unless the target is a key of a queue. A limit may have a queue's name. */
async function keyIn(call: Call) {
  const found = call.target.includes('/') ? await findQueue(call, call.target) : undefined;
  return { source: found?.source, key: found?.key ?? '' };
}

function pauseArgs(call: BaseCall) {
  const ms = call.flags.for === undefined ? undefined : readDuration('for', call.flags.for);
  return { ms, by: operatorOf(call) };
}

function sayPaused(call: BaseCall, earlier?: LimitStatus['paused']): void {
  const { ms } = pauseArgs(call);
  const end = ms === undefined ? 'until resumed' : `for ${durationText(ms)}`;
  const lines = [`the limit ${call.target} is paused ${end}`];
  if (earlier) lines.push(`this replaces the pause ${pauseText(earlier, systemClock.wallNow())}`);
  call.printer.say(lines, { limit: call.target, ms: ms ?? null });
}

function sayResumed({ target: name, printer }: BaseCall): void {
  printer.say([`the limit ${name} is resumed`], { limit: name });
}

function noteUnstored({ target: name, note }: BaseCall): void {
  note(new UnstoredLimitError(`the store has no limit ${name}`));
}

/**
 * Handles the `error` of a pause or resume. If no node lists the limit, it changes the limit
 * directly in the store, and otherwise rethrows. If the name is that of a scheduled kind, the error
 * suggests the command for its schedule.
 */
async function changeUnlisted(
  call: Call,
  error: unknown,
  event: 'pause' | 'resume',
  args?: object,
) {
  const { guest, target } = call;
  if (!(error instanceof InvalidEntityOptionError)) throw error;
  if ((await announcedKinds(guest)).includes(schedulerNameOf(target))) {
    const command = `chartmesh send ${quoted(schedulerIdOf(target))} ${event}`;
    throw new InvalidEntityOptionError(
      `${error.reason}. To ${event} the schedule, run: ${command}`,
    );
  }
  if (!(await changeInStore(call, event, args))) throw error;
}
