// Adds `forgetSoonerMs` to a plan. The fixed seeds never get it, because a deletion changes the
// timing of a run, and tests and recorded results rely on what those seeds play.
import { FIXED_SEEDS } from '../../seeds.mjs';

export function withSoonerTimes(draw, plan) {
  if (plan.seed <= FIXED_SEEDS.swarm) return plan;
  const kinds = plan.kinds.map((kind) => {
    const states = draw.pick([[], [], ['done'], ['done'], ['done', 'cancelled'], ['failed']]);
    if (states.length === 0) return kind;
    const timeOf = () =>
      Math.min(draw.pick([1, 1_000, 20_000]), kind.options.forgetAfterMs ?? Infinity);
    const forgetSoonerMs = Object.fromEntries(states.map((state) => [state, timeOf()]));
    return { ...kind, options: { ...kind.options, forgetSoonerMs } };
  });
  return { ...plan, kinds };
}
