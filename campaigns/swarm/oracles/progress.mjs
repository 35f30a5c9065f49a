// No step waits while it could run, and no delay is late.
import { groupOf, limitOf } from '../plan/jobs.mjs';
import { COMMANDS, endOf, isDisturbed, isTouched, mayBeMoving } from './excuses.mjs';
import { timeOf } from './names.mjs';

const PATIENCE_MS = 19_000;
/**
 * The number of jobs that may wait beside an idle worker, because another job of their shard is
 * running (docs/entities/limits.md).
 */
const MAX_STRANDED = 2;

const stateOf = ({ key, attempt, status }) => `${key} ${attempt} ${status}`;

/** Judges the latest poll. */
export function judgeProgress(world) {
  const { polls, calls } = world.diary;
  const { at, jobs } = polls.at(-1);
  const from = at - PATIENCE_MS;
  const first = polls.findLastIndex(({ endedAt }) => endedAt <= from);
  if (first < 0 || isDisturbed(world, from, world.now())) return;
  const isJudged = ({ halted, kind }) => !halted && !kind.options.maxAwake;
  const earlier = polls
    .slice(first, -1)
    .map(
      (poll) => new Set(poll.jobs.filter(isJudged).flatMap(({ steps = [] }) => steps.map(stateOf))),
    );
  const recent = calls.filter((call) => endOf(call) >= from);
  const stranded = new Set();
  for (const job of jobs.filter(isJudged)) {
    const find = (rule) => world.find(rule, `${job.name} at ${timeOf(at)}`);
    const part = currentPartOf(job);
    const delayMs =
      part.type === 'sleep' ? part.ms : job.kind.options.chart && part.options.deadlineMs;
    const isOverdue = delayMs && job.since.getTime() + delayMs < world.epoch + from;
    if (isOverdue && !isTouched(world, job.id, COMMANDS, from)) find('a delay is late');
    for (const step of job.steps ?? []) {
      if (!earlier.every((states) => states.has(stateOf(step)))) continue;
      const { key, status, retryAt } = step;
      if (status === 'paused' && retryAt < world.epoch + from) find('a retry is late');
      if (status === 'running' && !recent.some((call) => call.key === key))
        find('a step is running without a call');
      if (status !== 'queued') continue;
      const free = freeWorkers(world, job, recent, from);
      const isFreeEverywhere = free.length === world.workers.length;
      // A shard that has to move starts no attempt while its others run (docs/entities/workers.md).
      const isHeld = mayBeMoving(world, from, at) && recent.some(({ kind }) => kind === job.kind);
      if (isFreeEverywhere && !isHeld) find('a step waits beside a free permit');
      // In a rollback, the last node of the higher version keeps the kind until it stops.
      const keepsKind = (node) =>
        node.isWorker && node.release === 2 && node.exitedAt > from - 10_000;
      if (world.release === 3 && !isFreeEverywhere && world.diary.nodes.some(keepsKind)) continue;
      const canTake = (node) => node.startedAt < from - 10_000 && node.release === world.release;
      if (isFreeEverywhere || (free.some(canTake) && !recent.some(({ id }) => id === job.id)))
        stranded.add(job.name);
    }
  }
  if (stranded.size > MAX_STRANDED)
    world.find('jobs wait beside an idle worker', `at ${timeOf(at)}: ${[...stranded]}`);
}

function currentPartOf({ kind, value }) {
  const state = typeof value === 'string' ? value : Object.keys(value)[0];
  return kind.parts.find(({ name }) => state.startsWith(name));
}

/** The workers on which the job's limit has had a free permit for it ever since `from`. */
function freeWorkers(world, job, recent, from) {
  const { plan, diary, workers } = world;
  const limit = limitOf(plan, currentPartOf(job));
  if (!limit) return workers;
  const { concurrency, perNode, perGroup, rate, groupRate, pauseOnRetryAfter } = limit.options;
  const all = recent.filter(({ part }) => part.options.limit === limit.name);
  const ofGroup = all.filter(({ id }) => groupOf(plan, id) === groupOf(plan, job.id));
  const usesUp = (calls, quota) =>
    quota && calls.filter(({ at }) => at >= from).length >= quota.count;
  const isClosed =
    diary.requests.some(
      ({ type, key, resumedAt }) => type === 'pause' && key === limit.name && resumedAt >= from,
    ) ||
    (pauseOnRetryAfter && all.some(({ fate }) => fate === 'retryAfter')) ||
    reaches(all, concurrency) ||
    reaches(ofGroup, perGroup) ||
    usesUp(all, rate) ||
    usesUp(ofGroup, groupRate);
  if (isClosed) return [];
  return workers.filter(
    (worker) =>
      !reaches(
        all.filter(({ node }) => node === worker),
        perNode,
      ),
  );
}

/**
 * Whether `bound` permits were ever held at the same time. A call counts for 500 ms beyond its end,
 * because a permit takes a moment to pass to the next call.
 */
function reaches(calls, bound) {
  const heldAt = ({ at }) => calls.filter((call) => call.at <= at && at <= endOf(call) + 500);
  return bound !== undefined && calls.some((call) => heldAt(call).length >= bound);
}
