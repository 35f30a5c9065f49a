// No call exceeds a bound of its limit, or starts while the limit is paused.
import { groupOf, limitOf, timeoutOf } from '../plan/jobs.mjs';
import { endOf, isHarsh } from './excuses.mjs';
import { nameOf } from './names.mjs';

const LONGEST_WINDOW_MS = 5_000;

export function judgeLimits(world) {
  const { plan, diary } = world;
  for (const limit of plan.limits) {
    let recent = [];
    for (const call of diary.calls.filter(({ part }) => limitOf(plan, part) === limit)) {
      recent = recent.filter((each) => releaseOf(each) > call.at - LONGEST_WINDOW_MS);
      for (const [bound, isReached] of Object.entries(boundsAt(world, limit, call, recent)))
        if (isReached) world.find(`a call ignores the ${bound} of its limit`, nameOf(call));
      recent.push(call);
    }
  }
}

function releaseOf(call) {
  const { releaseAfterMs = Infinity } = call.part.options;
  return Math.min(endOf(call), call.at + timeoutOf(call.part) + releaseAfterMs);
}

/** Which bounds the earlier calls had reached when this one started. */
function boundsAt(world, { name, options }, { id, at, node }, earlier) {
  const running = earlier.filter((each) => releaseOf(each) > at + 0.01);
  // A silent node loses its permits while its calls run (docs/entities/limits.md, "Cautions").
  const permitted = running.filter((each) => !isHarsh(world, each.at, at));
  const group = groupOf(world.plan, id);
  const ofGroup = (calls) => calls.filter((each) => groupOf(world.plan, each.id) === group);
  const usesUp = (calls, { count, perMs }) =>
    calls.filter((each) => at - each.at < perMs).length >= count;
  const isPause = ({ type, key, isAcknowledged, endedAt, until }) =>
    type === 'pause' && key === name && isAcknowledged && endedAt + 1_000 < at && at < until;
  return {
    concurrency: permitted.length >= options.concurrency,
    perGroup: ofGroup(permitted).length >= options.perGroup,
    perNode: running.filter((each) => each.node === node).length >= options.perNode,
    rate: options.rate && usesUp(earlier, options.rate),
    groupRate: options.groupRate && usesUp(ofGroup(earlier), options.groupRate),
    pause: world.diary.requests.some(isPause) && !isHarsh(world, at, at),
  };
}
