// Turns one batch of jobs into a flood, so that the workers read the inbox ahead. As in
// retention.mjs, the fixed seeds never get it.
import { FIXED_SEEDS } from '../../seeds.mjs';
import { kindOf, limitOf } from './jobs.mjs';
import { costOf } from './operations.mjs';

/** A worker loads 50 jobs at once, and reads ahead while more than 50 others wait. */
const JOBS_PER_WORKER = 130;
/** A flood of jobs with more entities and calls than this would make a seed too slow. */
const MAX_COST = 4;

export function withFlood(plan) {
  const batch = plan.operations.find(
    ({ type, kind }) => type === 'create' && fits(plan, kindOf(plan, kind)),
  );
  if (plan.seed <= FIXED_SEEDS.swarm || !batch) return plan;
  const flood = {
    ...batch,
    count: Math.max(batch.count, JOBS_PER_WORKER * plan.workers.length),
    options: { ...batch.options, flood: true, inbox: true, gapMs: undefined },
  };
  return { ...plan, operations: plan.operations.map((each) => (each === batch ? flood : each)) };
}

/** Whether the kind is a cheap sequence whose first step has groups or priorities. */
function fits(plan, kind) {
  const [first] = kind.parts;
  const { perGroup, groupRate } = limitOf(plan, first)?.options ?? {};
  const { group, priority, width } = first.options;
  const isRanked = limitOf(plan, first) && (group || priority || perGroup || groupRate);
  return isRanked && !width && !kind.options.chart && costOf(kind, plan.kinds) <= MAX_COST;
}
