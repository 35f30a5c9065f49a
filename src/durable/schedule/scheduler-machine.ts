/**
 * The machine that starts the runs of a kind with the option `schedule`. It runs as the only entity
 * of a second kind. Its next deadline and the creation of a run are stored in one write, so no
 * scheduled time starts two runs. The names of its states, delay, actions and fields are a stored
 * format.
 */
import { type AnyActorRef, type AnyStateMachine, enqueueActions, setup } from 'xstate';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { ScheduleMissedError } from '../../errors/durable.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';
import { schedulerIdOf } from '../../inventory/schedules.ts';
import { STEPS } from '../../limits/steps.ts';
import { clockOf } from '../../xstate/actors.ts';
import { hostOf } from '../executor/logic/hosts.ts';
import { type Schedule, withSchedule } from '../machine/cron.ts';
import { now, scheduledAt } from '../machine/now.ts';
import { startEntity } from '../machine/start-entity.ts';

const MINUTE_MS = 60_000;

/** `last` is the key of the latest scheduled run. */
type Context = { last: string | null };
type RunEvent = { type: 'run'; at?: unknown };
type Missed = { from: string; before: string };

const keyOf = (time: number) => new Date(time).toISOString();

export function schedulerMachine(kind: string, schedule: Schedule): AnyStateMachine {
  const next = ({ context, self }: { context: Context; self: AnyActorRef }) => {
    const [date, last] = [now(self), Date.parse(context.last ?? '')];
    // Search from the last run if that is later than this node's clock, so that it does not run
    // again. But as in `cron`, ignore a time that is over a week ahead, since it has come from a
    // wrong clock.
    const from = last > date && last - date <= STEPS.maxSetBackMs ? last : date;
    return schedule.matchAfter(from) - (clockOf(self).wallNow?.() ?? date);
  };
  return setup({
    types: {
      context: {} as Context,
      events: {} as { type: 'pause' } | { type: 'resume' } | RunEvent,
    },
    delays: { next: withSchedule(next, { ...schedule, followsChanges: true }) },
    actions: {
      start: startEntity(kind, (_, time: number) => ({
        key: keyOf(time),
        input: { scheduledAt: time },
      })),
      reportMissed: ({ self }, { from, before }: Missed) =>
        hostOf(self).warn(new ScheduleMissedError(schedulerIdOf(kind), from, before)),
    },
  }).createMachine({
    id: 'schedule',
    context: { last: null },
    initial: 'waiting',
    on: { run: { actions: { type: 'start', params: ({ event }) => timeIn(event) } } },
    states: {
      waiting: {
        description: schedule.text,
        on: { pause: 'paused' },
        after: {
          next: {
            target: 'waiting',
            reenter: true,
            actions: enqueueActions(({ enqueue, self }) => {
              const due = wholeMinute(scheduledAt(self));
              const time = latestMatch(schedule, due, now(self));
              enqueue.assign({ last: keyOf(time) });
              enqueue({ type: 'start', params: time });
              if (time > due)
                enqueue({
                  type: 'reportMissed',
                  params: { from: keyOf(due), before: keyOf(time) },
                });
            }),
          },
        },
      },
      paused: { on: { resume: 'waiting' } },
    },
  });
}

/**
 * Rounds a stored deadline to the cron match that it stands for. The two differ slightly, because
 * the clock is read twice when the delay is scheduled.
 */
export function wholeMinute(deadline: number): number {
  return Math.round(deadline / MINUTE_MS) * MINUTE_MS;
}

/**
 * The latest time in (due, date] that matches the schedule, or `due` if there is none. It uses a
 * binary search, since years may have passed.
 */
function latestMatch({ matchAfter }: Schedule, due: number, date: number): number {
  let [latest, end] = [due, date];
  while (latest < end && matchAfter(latest) <= date) {
    const middle = Math.floor((latest + end) / 2);
    const match = matchAfter(middle);
    if (match > middle && match <= date) latest = match;
    else end = middle;
  }
  return latest;
}

/** @throws InvalidArgumentError, which refuses the event */
function timeIn(event: RunEvent): number {
  const fields = Object.keys(event).filter((name) => name !== 'type' && name !== 'replyTo');
  const unknown = unknownName(fields, ['at']);
  if (unknown) throw new InvalidArgumentError(`the event run has an ${unknown}`, 'at');
  const { at } = event;
  if (at === undefined) return Math.floor(now());
  // Without a zone, the time would depend on the node.
  const hasZone = typeof at === 'string' && /T.*(Z|[+-]\d\d:\d\d)$/.test(at);
  if (hasZone && Date.parse(at) <= now()) return Date.parse(at);
  const rule = 'a past time with its zone, such as 2026-01-31T03:00Z';
  throw new InvalidArgumentError(`\`at\` must be ${rule}, got ${preview(at)}`, 'at');
}
