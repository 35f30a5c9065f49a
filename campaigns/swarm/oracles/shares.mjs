// A node with a backlog holds its share of a limit's permits, however fast the others are.
import { groupBy, total } from '../lists.mjs';
import { limitOf, partsOf } from '../plan/jobs.mjs';
import { endOf, faultsIn } from './excuses.mjs';
import { timeOf } from './names.mjs';

/** Shares are judged for calls that end within this time, and over periods at least as long. */
const SHORT_MS = 5_000;
/**
 * Nodes stop keeping their shares while a node has waiting steps and all its attempts have run for
 * this long. See docs/reference/limits.md, "How nodes share permits".
 */
const LONG_MS = 1_500;
/** A permit is unused while the store is read and written between two calls. */
const CHANGE_MS = 150;
const MIN_USE = 0.75;
/** The shares return whenever the node with long calls gets a permit, so no other node starves. */
const MIN_USE_BESIDE_LONG = 0.5;

export function judgeShares(world) {
  const { plan, diary } = world;
  // The steps of a halted job are listed as queued, but do not ask for permits.
  const halted = diary.polls.flatMap(({ jobs }) => jobs.filter((job) => job.halted));
  const everHalted = new Set(halted.flatMap(({ steps = [] }) => steps.map(({ key }) => key)));
  for (const limit of plan.limits.filter((each) => keepsShares(plan, each))) {
    const calls = diary.calls.filter(({ part }) => limitOf(plan, part) === limit);
    const longestMs = Math.max(...calls.map((call) => endOf(call) - call.at));
    if (longestMs > SHORT_MS) continue;
    for (const { at, jobs } of diary.polls) {
      const steps = jobs.flatMap((job) => job.steps ?? []);
      const queued = new Set(
        steps
          .filter(({ key, status }) => status === 'queued' && !everHalted.has(key))
          .map(({ key }) => key),
      );
      for (const own of groupBy(calls, ({ node }) => node).values()) {
        const last = own.findLast(({ key, attempt }) => attempt === 1 && queued.has(key));
        if (!last) continue;
        // Another node returns its surplus as its calls end.
        const from = Math.max(at, lastArrival(world, last.at)) + longestMs;
        const minUse = waitsBehindLong(calls, from, last.at) ? MIN_USE_BESIDE_LONG : MIN_USE;
        judgeBacklog(world, limit, own, from, last.at, minUse);
      }
    }
  }
}

/** docs/production/scaling.md, "More nodes", lists the limits that keep no shares. */
function keepsShares(plan, limit) {
  const isRanked = ({ options }) =>
    (options.limit === limit.name || options.chosenLimit) && (options.group || options.priority);
  return (
    plan.options.keptShares &&
    Object.keys(limit.options).join() === 'concurrency' &&
    !partsOf(plan).some(isRanked) &&
    !plan.kinds.some(({ options }) => options.maxAwake)
  );
}

/** Whether at some moment of this period a node had waiting steps, and only long running calls. */
function waitsBehindLong(calls, from, to) {
  // A node gets into that state when a call becomes long, or when a younger call ends.
  return calls.some((call) =>
    [call.at + LONG_MS, endOf(call)].some((moment) => {
      const at = Math.max(moment, from);
      if (at > to) return false;
      const own = calls.filter(({ node }) => node === call.node);
      const running = own.filter((each) => each.at <= at && at < endOf(each));
      const areLong = running.length > 0 && running.every((each) => each.at + LONG_MS <= at);
      return areLong && own.some((later) => mayHaveWaited(later, running, at));
    }),
  );
}

/**
 * The diary does not record when a step was queued. So each later call counts as a waiting step,
 * unless its job was still running an earlier part.
 */
function mayHaveWaited(call, running, at) {
  return call.at > at && !running.some(({ id, part }) => id === call.id && part !== call.part);
}

/** The node of these calls had a queued step throughout the period. */
function judgeBacklog(world, limit, calls, from, to, minUse) {
  const { requests, nodes } = world.diary;
  const isPaused = requests.some(
    ({ type, at, resumedAt }) => type === 'pause' && at <= to && from <= resumedAt + SHORT_MS,
  );
  if (to - from < SHORT_MS || isPaused || faultsIn(world, from, to).length > 0) return;
  const workers = nodes.filter(
    (node) => node.isWorker && node.startedAt < to && from < node.leftAt,
  );
  const share = Math.floor(limit.options.concurrency / workers.length);
  const heldMs = (call) =>
    Math.max(0, Math.min(endOf(call) + CHANGE_MS, to) - Math.max(call.at, from));
  const held = total(calls, heldMs) / (to - from);
  world.count('limits: backlogs whose share was checked');
  if (held < minUse * share)
    world.find(
      'a busy node does not get its share',
      `${calls[0].node.name} held ${held} of ${share} from ${timeOf(from)} to ${timeOf(to)}`,
    );
}

/**
 * The time of the last creation or retry up to `before`. A step that is added to a busy node
 * suspends the shares (`limit` in docs/reference/limits.md).
 */
function lastArrival({ diary, epoch }, before) {
  const creations = diary.requests.filter(({ type }) => type === 'create').map(({ at }) => at);
  const retries = diary.events.flatMap(({ retryAt }) => (retryAt ? retryAt - epoch : []));
  return Math.max(...[...creations, ...retries].filter((at) => at <= before));
}
