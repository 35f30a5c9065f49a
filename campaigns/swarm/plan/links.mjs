// Adds slow links, a slow node and short pauses of processes (`stall`) to the plans of some seeds.
// Like additions.mjs, it has its own random numbers.
import { drawLinks, drawPauseMs, isSlowSeed } from '../../slow-links.ts';
import { times } from '../lists.mjs';
import { createDraw } from './draw.mjs';

export function withSlowLinks(random, plan) {
  if (!isSlowSeed(plan.seed)) return plan;
  const { network, slow } = drawLinks(random, ['api', ...plan.workers]);
  const draw = createDraw(random);
  // A stall excuses delays, so half of these plans have none. Most meet another fault.
  const stalls = times(draw.pick([0, 0, 1, 2]), () => ({
    type: 'stall',
    at: (draw.pick(plan.faults) ?? draw.pick(plan.operations)).at + draw.below(1_000),
    node: draw.pick(plan.workers),
    forMs: drawPauseMs(random),
  }));
  return {
    ...plan,
    options: { ...plan.options, slowLinks: network, slowNode: slow ?? undefined },
    faults: [...plan.faults, ...stalls].sort((a, b) => a.at - b.at),
  };
}
