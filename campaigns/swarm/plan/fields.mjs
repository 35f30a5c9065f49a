// Lets a deploy add a field to the context of charts. As in retention.mjs, the fixed seeds never get it.
import { FIXED_SEEDS } from '../../seeds.mjs';

export function withNewFields(draw, plan) {
  if (plan.seed <= FIXED_SEEDS.swarm || !plan.faults.some(({ type }) => type === 'deploy'))
    return plan;
  const kinds = plan.kinds.map((kind) => {
    const newField = draw.pick(['value', 'function', 'migration']);
    return kind.options.chart ? { ...kind, options: { ...kind.options, newField } } : kind;
  });
  return { ...plan, kinds };
}
