// Adds the features of 1.0.0 to a plan. They have their own random numbers, so that the rest of each
// plan, and the failures that its seed finds in earlier releases, stay the same.
import { times } from '../lists.mjs';
import { kindOf } from './jobs.mjs';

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
    const { parts } = kindOf(plan, kind);
    const awaitsFailure = parts.some(({ fates }) => fates?.length > 0) && draw.chance(0.75);
    const selection = { kind, target: 'delayed', count: 5, awaitsFailure };
    return { type: 'runNow', at: at + draw.below(3_000), ...selection };
  });
  // Most failures halt their jobs, which then reach `failed` only if an operator gives them up.
  const giveUps = kinds
    .filter(({ options }) => options.ifFailed && draw.chance(0.7))
    .map(({ name }) => ({ type: 'giveUp', at: 40_000, kind: name, target: 'halted', count: 2 }));
  // The waits of the steady service are judged only while there is no fault.
  const hasSteady = draw.chance(plan.faults.length === 0 ? 0.4 : 0.08);
  const steady = hasSteady ? [{ type: 'steady', at: draw.below(20_000) }] : [];
  const added = [...runNow, ...giveUps, ...steady].map((each, index) => ({
    number: plan.operations.length + index,
    ...each,
    options: {},
  }));
  const hasRooms = plan.operations.some(({ type }) => type === 'chat' || type === 'visit');
  return {
    ...plan,
    options: {
      ...plan.options,
      trace: draw.pick([true, true, undefined]),
      ifThrows: hasRooms ? draw.pick(['keep', undefined]) : undefined,
    },
    kinds,
    operations: [...plan.operations, ...added],
  };
}
