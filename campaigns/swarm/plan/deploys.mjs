// Rolls a deploy back, and tries an incompatible one. As in retention.mjs, the fixed seeds get neither.
import { FIXED_SEEDS } from '../../seeds.mjs';

export function withCheckedDeploys(draw, plan) {
  if (plan.seed <= FIXED_SEEDS.swarm) return plan;
  const deploys = plan.faults.filter(({ type }) => type === 'deploy');
  const rollback = (deploys.length === 1 && draw.chance(0.6)) || undefined;
  const mistake = draw.pick(['state', 'delay', 'order', 'field', 'part']);
  return { ...plan, options: { ...plan.options, rollback, mistake } };
}
