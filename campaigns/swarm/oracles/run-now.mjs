// `retry` with `now` ends each backoff, but no sleep, and starts no call beside one that still runs.
// attempts.mjs checks that the attempt keeps its key, and does not count against `retries`.
import { kindOf } from '../plan/jobs.mjs';
import { endOf, INTERRUPTIONS, isDisturbed, isTouched } from './excuses.mjs';
import { timeOf } from './names.mjs';

const OTHER_REQUESTS = [...INTERRUPTIONS, 'cancel', 'abort', 'recreate', 'rescan'];

export function judgeRunNow(world, request) {
  const { id, job, at, endedAt, value: result, reason } = request;
  if (isDisturbed(world, at, endedAt) || isTouched(world, id, OTHER_REQUESTS, 0, endedAt + 1_000))
    return;
  const find = (rule) => world.find(rule, `${request.kind}/${request.key} at ${timeOf(at)}`);
  const calls = world.diary.calls.filter((call) => call.id === id);
  const late = calls.filter((call) => call.isLate && call.at <= endedAt && at <= endOf(call));
  if (reason === 'unexpected' && late.length === 0) find('now is refused without a running call');
  if (!result?.after) return;
  const { hasEffect, after } = result;
  for (const { key, attempt, status, retryAt } of job.steps ?? []) {
    if (status !== 'paused' || retryAt - world.epoch <= endedAt) continue;
    const isPaused = after.steps?.some(
      (step) => step.key === key && step.attempt === attempt && step.status === 'paused',
    );
    const running = late.find((call) => call.key === key && call.attempt <= attempt);
    if (hasEffect && !isPaused) world.count('jobs: backoffs ended by now');
    if (isPaused && !running && !after.halted) find('a backoff outlasts now');
    const isBeside = (call) =>
      call.key === key &&
      call.attempt > attempt &&
      call.node === running.node &&
      call.at < Math.min(endOf(running), retryAt - world.epoch);
    if (running && !running.part.options.releaseAfterMs && calls.some(isBeside))
      find('now starts a call beside a running one');
  }
  const sleep = kindOf(world.plan, request.kind).parts.find(
    ({ name, type }) => type === 'sleep' && name === job.value,
  );
  const wakesAt = sleep && job.since.getTime() + sleep.ms - world.epoch;
  // A parent may cancel its sleeping child.
  if (wakesAt > endedAt + 100 && after.value !== job.value && after.value !== 'cancelled')
    find('now shortens a sleep');
}
