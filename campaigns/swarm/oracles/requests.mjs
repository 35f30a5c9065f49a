// A request fails only for a documented reason, and has its effect if it is acknowledged.
import { kindOf } from '../plan/jobs.mjs';
import { UNKNOWN_LIMIT } from '../users/cluster.mjs';
import { endOf, isDisturbed, isHarsh, isTouched, REPLACEMENTS } from './excuses.mjs';
import { nameOf, timeOf } from './names.mjs';
import { retentionOf } from './retention.mjs';
import { judgeRunNow } from './run-now.mjs';

const NO_ACTIVE_JOB = /finished|halted|not_found|forgotten/;
const NO_OPEN_STEP = /finished|halted|not_found|unexpected|threw/;
/** A restart is a retry too, so it needs the choice of `outputs` (docs/reference/repairs.md). */
const NEEDS_CHOICE = /the kept output .* is from another version/;

/** The reasons that a healthy cluster may give. Other oracles judge whether a room may be gone. */
const REFUSALS = {
  create: /exists|halted/,
  recreate: /halted/,
  cancel: NO_ACTIVE_JOB,
  abort: NO_ACTIVE_JOB,
  note: NO_ACTIVE_JOB,
  result: NO_ACTIVE_JOB,
  // A kept output of another version needs a choice: see docs/reference/repairs.md.
  retry: new RegExp(`${NO_ACTIVE_JOB.source}|unexpected`),
  restart: NO_ACTIVE_JOB,
  retryFailed: /unexpected|not_found/,
  runNow: /finished|halted|not_found|forgotten|unexpected/,
  useOutputs: /halted|unexpected/,
  resolve: NO_OPEN_STEP,
  giveUp: NO_OPEN_STEP,
  reopen: /not_finished|not_found|other_state|bad_target|changed/,
  pause: UNKNOWN_LIMIT,
  resume: UNKNOWN_LIMIT,
  say: /not_found/,
  click: /missing/,
};

const EFFECTS = {
  recreate: judgeReplacement,
  retryFailed: judgeRetryOfFailed,
  runNow: judgeRunNow,
  cancel: judgeEnding,
  abort: judgeEnding,
  forget: judgeEnding,
};

export function judgeRequests(world) {
  for (const request of world.diary.requests) {
    const { type, reason } = request;
    if (reason && !REFUSALS[type]?.test(reason) && !isExcused(world, request))
      world.find(`${type} fails as ${reason}`, describe(request));
    EFFECTS[type]?.(world, request);
  }
}

function describe({ kind, key, node, at, message, value }) {
  return `${kind}/${key} from ${node.name} at ${timeOf(at)}: ${message ?? value}`;
}

function isExcused(world, { type, kind, node, at, endedAt, reason, delivered, message }) {
  const { migration, newField, maxAwake } = kindOf(world.plan, kind)?.options ?? {};
  const hasTwoVersions = migration !== undefined || newField === 'migration';
  if (type === 'restart' && hasTwoVersions && NEEDS_CHOICE.test(message)) return true;
  const isDeferred = type === 'note' && delivered === 'yes';
  const mayWait = isDeferred || maxAwake;
  return (
    (reason === 'timeout' && mayWait) || node.leftAt <= endedAt || isDisturbed(world, at, endedAt)
  );
}

/**
 * The new run begins only after the old one has ended. A stored creation with another input may
 * wait for the repair of a halted run (`ifExists` in docs/reference/entities.md).
 */
function judgeReplacement(world, { key, tag }) {
  const { calls, done } = world.diary;
  const first = calls.find(({ id }) => id === tag);
  if (!first || isTouched(world, key, ['forget', 'cancel', 'abort', 'giveUp', 'reopen'])) return;
  const isOld = ({ id, at }) => id.startsWith(`${key}~`) && !id.includes('/') && at < first.at;
  const canFail = first.kind.parts.some(({ options }) => options.mayFail);
  if (!canFail && calls.some((call) => isOld(call) && !done.has(call.id)))
    world.find('an unfinished job is replaced', nameOf(first));
}

/** `failed` of `RetryOptions` lists the refusals. attempts.mjs checks that the key stays. */
function judgeRetryOfFailed(world, request) {
  const { id, job, at, value, reason, message } = request;
  const kind = kindOf(world.plan, request.kind);
  if (kind.options.chart || isTouched(world, id, ['cancel', 'abort', 'giveUp', ...REPLACEMENTS]))
    return;
  const part = kind.parts.find(({ name }) => job.context.end.step.startsWith(name));
  const isRetriable = part.type === 'step' && !part.options.atMostOnce;
  const hasRun = world.diary.calls.some(
    (call) => call.id === id && call.part === part && call.at >= at,
  );
  const rivals = world.diary.requests.filter(
    (each) => each.type === 'retryFailed' && each.id === id,
  );
  if (value === true) {
    world.count('jobs: failed, and then continued');
    if (!isRetriable || !hasRun) world.find('a failed job is continued wrongly', describe(request));
  } else if (isRetriable && rivals.length === 1) {
    const isRefused = reason === 'unexpected' && !(id.includes('/') && /parent/.test(message));
    if (isRefused || (value === false && retentionOf(kind, 'failed') === Infinity))
      world.find('a failed job is not continued', describe(request));
  }
}

function judgeEnding(world, { type, kind, key, id, root, at, endedAt, inbox, isAcknowledged }) {
  if (!isAcknowledged || inbox || isTouched(world, root, ['recreate', 'rescan', 'reopen'])) return;
  const { requests, calls } = world.diary;
  const isCreation = (each) =>
    each.type === 'create' && each.key === key && each.isAcknowledged && each.endedAt < at;
  const run = id ?? requests.find(isCreation)?.tag;
  const deadline = endedAt + 100;
  for (const call of calls.filter((each) => each.id === run)) {
    if (isHarsh(world, Math.min(at, call.at), endedAt)) continue;
    const { atMostOnce, ignoresSignal } = call.part.options;
    // Otherwise a sequence lets its current step finish, with its retries.
    const isImmediate =
      type === 'forget' ||
      kindOf(world.plan, kind).options.chart ||
      (type === 'abort' && !atMostOnce);
    if (call.at > deadline && (isImmediate || call.attempt === 1))
      world.find(`a call starts after ${type}`, nameOf(call));
    else if (isImmediate && !ignoresSignal && endOf(call) > deadline)
      world.find(`a call outlives ${type}`, nameOf(call));
  }
}
