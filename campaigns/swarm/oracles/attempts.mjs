// A step has one idempotency key, and is called again only where its options say so.
import { groupBy } from '../lists.mjs';
import { innerId, rootOf, timeoutOf } from '../plan/jobs.mjs';
import {
  COMMANDS,
  endOf,
  INTERRUPTIONS,
  isHarsh,
  isTouched,
  mayBeMoving,
  mayFail,
  outlastsStop,
} from './excuses.mjs';
import { nameOf } from './names.mjs';

const DEFAULT_RETRIES = 10;
const MIN_BACKOFF_MS = 700;

export function judgeAttempts(world) {
  const { calls } = world.diary;
  for (const ofStep of groupBy(calls, ({ id, part, item }) => innerId(id, part, item)).values())
    judgeKeys(world, ofStep);
  for (const ofKey of groupBy(calls, ({ key }) => key).values()) {
    judgeGivingUp(world, ofKey);
    for (const index of ofKey.keys()) judgeCall(world, ofKey, index);
  }
}

function judgeKeys(world, calls) {
  const other = calls.find(({ key }) => key !== calls[0].key);
  if (!other || isTouched(world, other.id, ['reopen'])) return;
  const rescans = world.diary.requests.filter(
    ({ type, root }) => type === 'rescan' && root === rootOf(other.id),
  );
  if (rescans.length === 0) world.find('a step runs under two keys', nameOf(other));
  else if (rescans.every((rescan) => mustBeDropped(world, rescan)))
    world.find('a resumed job runs a second time', nameOf(other));
}

/**
 * A creation that waits behind a halted job is dropped, unless another message precedes it or the
 * operator gives the run up (`ifExists` in docs/reference/entities.md).
 */
function mustBeDropped(world, { id, at, endedAt, isAcknowledged }) {
  const mayHaveResumed = isTouched(world, id, COMMANDS, at - 1_000, endedAt);
  return (
    isAcknowledged &&
    !mayHaveResumed &&
    !isTouched(world, id, ['forget', 'giveUp', 'cancel', 'abort', 'note', 'recreate'])
  );
}

/**
 * Whether a parallel step may have halted the entity. A halt discards the errors of the other
 * steps, and aborts those that have checkpoints.
 */
function mayHaltBeside(world, { id, kind, part }) {
  return kind.options.chart && part.options.width && mayFail(world, id);
}

/** Whether `retry` with `now` has made this call start before its backoff was over. */
function isHurried(world, calls, call) {
  const previous = calls[calls.indexOf(call) - 1];
  if (!previous || !isTouched(world, call.id, ['runNow'], previous.at, call.at)) return false;
  const failure = world.diary.events.findLast(
    ({ key, retryAt, at }) => key === call.key && retryAt && previous.at <= at && at <= call.at,
  );
  return failure !== undefined && call.at < failure.retryAt - world.epoch - 1;
}

function judgeGivingUp(world, calls) {
  const last = calls.at(-1);
  if (!world.diary.events.some(({ key, retryAt }) => key === last.key && retryAt === null)) return;
  const { atMostOnce, retries = DEFAULT_RETRIES } = last.part.options;
  const failures = calls.filter(
    ({ isLate, fate }) => isLate || !['ok', 'bug', 'late'].includes(fate),
  );
  const counted = failures.filter((call) => !isHurried(world, calls, call));
  if (atMostOnce || counted.length > retries || calls.some(({ fate }) => fate === 'refusal'))
    return;
  if (mayHaltBeside(world, last) || isHarsh(world) || isTouched(world, last.id, INTERRUPTIONS))
    return;
  world.find('a step gives up early', nameOf(last));
}

function judgeCall(world, calls, index) {
  const [call, next] = calls.slice(index);
  const { id, part, kind, fate, abort, hasSucceeded, isLate } = call;
  const { atMostOnce, checkpoints, retries, timeoutMs, ignoresSignal } = part.options;
  const find = (rule) => world.find(rule, nameOf(call));
  if (id !== calls[0].id) find('two steps share a key');
  if (next && atMostOnce && fate !== 'retryAfter') find('an atMostOnce step repeats');

  if (isHarsh(world, call.at, endOf(call) + 1_000) || outlastsStop(call)) return;
  if (isTouched(world, id, INTERRUPTIONS, call.at, next?.at)) return;
  if (abort === 'hand_over' || (abort === 'interrupted' && !mayHaltBeside(world, call)))
    find(`a call is aborted as ${abort} without a fault`);
  if (!next) return;
  if (hasSucceeded && !isLate && !(checkpoints && mayHaltBeside(world, call)))
    find('a success repeats');

  if (isTouched(world, id, COMMANDS, call.at, next.at)) return;
  const takesLateSuccess =
    !timeoutMs && ignoresSignal && !kind.options.maxAwake && !mayBeMoving(world, call.at, next.at);
  if (hasSucceeded && isLate && takesLateSuccess && next.at > call.endedAt + 200)
    find('a late success repeats');
  if (fate === 'refusal' && !isLate && !abort) find('a refusal is retried');
  const failedAt = Math.min(endOf(call), call.at + timeoutOf(part));
  if (!hasSucceeded && next.at < failedAt + MIN_BACKOFF_MS) find('a retry has no backoff');
  // A checkpoint renews the default retries (`retries` in docs/reference/steps.md).
  if (checkpoints && retries === undefined) return;
  // A command gives the step all its retries again.
  const spent = calls
    .slice(0, index)
    .filter(({ at }) => !isTouched(world, id, COMMANDS, at, next.at));
  if (spent.length >= (retries ?? DEFAULT_RETRIES) && world.diary.faults.length === 0)
    find('a step has too many attempts');
}
