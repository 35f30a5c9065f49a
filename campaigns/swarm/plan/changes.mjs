// Adds `debounced`, its repair (`rerun`) and `minorVersion` to a plan. Like additions.mjs, it has its
// own random numbers.
import { times } from '../lists.mjs';

export function withChanges(draw, plan) {
  const edits = times(draw.pick([0, 2, 4]), (index) => ({
    number: plan.operations.length + index,
    type: 'debounced',
    // The edits begin shortly before a fault, so that it finds waiting inputs and running jobs.
    at: Math.max(0, (draw.pick(plan.faults)?.at ?? 10_000) - draw.below(10_000)),
    ms: draw.pick([5, 500, 2_000]),
    edits: times(draw.pick([2, 6, 20]), () => ({
      call: draw.pick(['post', 'post', 'ask']),
      gapMs: draw.below(draw.pick([1, 300, 4_000])),
      isBroken: draw.chance(0.2),
    })),
    options: {},
  }));
  const hasBuilds = edits.length > 0 || plan.faults.some(({ type }) => type === 'deploy');
  const minorVersion = hasBuilds ? draw.pick([true, true, undefined]) : undefined;
  const quietMs = draw.pick([undefined, 200, 2_000]);
  const rerun = edits.length > 0 ? draw.pick([true, true, undefined]) : undefined;
  return {
    ...plan,
    options: { ...plan.options, minorVersion, quietMs, rerun },
    operations: [...plan.operations, ...edits],
  };
}
