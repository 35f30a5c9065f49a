// Adds the features of 1.0.0 to a plan. They have their own random numbers, so that the rest of each
// plan, and the failures that its seed finds in earlier releases, stay the same.
import { times } from '../lists.mjs';

export function withAdditions(draw, plan) {
  const creations = plan.operations.filter(({ type }) => type === 'create');
  const kinds = plan.kinds.map((kind) => {
    const ifFailed = kind.options.chart
      ? undefined
      : draw.pick(['each', 'each', 'once', undefined]);
    return { ...kind, options: { ...kind.options, ifFailed } };
  });
  const runNow = times(draw.pick([0, 2, 4]), () => {
    const { at, kind } = draw.pick(creations);
    return { type: 'runNow', at: at + draw.below(10_000), kind, target: 'delayed', count: 5 };
  });
  // The waits of the steady service are judged only while there is no fault.
  const hasSteady = draw.chance(plan.faults.length === 0 ? 0.4 : 0.08);
  const steady = hasSteady ? [{ type: 'steady', at: draw.below(20_000) }] : [];
  const added = [...runNow, ...steady].map((each, index) => ({
    number: plan.operations.length + index,
    ...each,
    options: {},
  }));
  return {
    ...plan,
    options: { ...plan.options, trace: draw.pick([true, true, undefined]) },
    kinds,
    operations: [...plan.operations, ...added],
  };
}
