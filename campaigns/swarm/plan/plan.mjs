// Draws the plan of a seed, as JSON. A plan stays playable without any of its operations, faults,
// fates or options, which shrink.mjs relies on.
import { times } from '../lists.mjs';
import { withAdditions } from './additions.mjs';
import { withChanges } from './changes.mjs';
import { withCheckedDeploys } from './deploys.mjs';
import { createDraw } from './draw.mjs';
import { GENTLE, HARSH, without } from './features.mjs';
import { withNewFields } from './fields.mjs';
import { withFlood } from './floods.mjs';
import { drawKind, drawLimit } from './kinds.mjs';
import { withSlowLinks } from './links.mjs';
import { drawOperations } from './operations.mjs';
import { withSoonerTimes } from './retention.mjs';

export function planFor({ seededRandom, lacks }, seed, { omitted = [], scale = 1 } = {}) {
  const draw = createDraw(seededRandom(seed).fork('plan'));
  const workers = times(draw.choose('workers', [1, 2, 2, 3]), (index) => `w${index + 1}`);
  const limits = times(draw.pick([1, 1, 2]), (index) => drawLimit(draw, `l${index}`));
  const names = times(draw.choose('kinds', [1, 2, 2, 3]), (index) => `k${index}`);
  const kinds = names.map((name, index) => drawKind(draw, name, names.slice(index + 1), limits));
  const operations = drawOperations(draw, { kinds, limits, workers });
  for (const each of operations) if (each.type === 'create') each.count *= scale;
  const options = draw.options({
    console: [true],
    storeMs: [5, 25],
    slowWorker: ['w1'],
    keptShares: [true],
  });
  const faults = drawFaults(draw, operations, workers);
  const plan = { seed, workers, options, limits, kinds, operations, faults };
  const further = createDraw(seededRandom(seed).fork('additions'));
  const added = lacks.includes('ifFailed') ? plan : withAdditions(further, plan);
  const changed = withChanges(createDraw(seededRandom(seed).fork('changes')), added);
  const timed = withSoonerTimes(createDraw(seededRandom(seed).fork('retention')), changed);
  const whole = withNewFields(createDraw(seededRandom(seed).fork('fields')), timed);
  const checked = withCheckedDeploys(createDraw(seededRandom(seed).fork('deploys')), whole);
  const slowed = withSlowLinks(seededRandom(seed).fork('links'), withFlood(checked));
  return without(slowed, [...lacks, ...omitted]);
}

/** Each fault begins near an operation, where it has something to disturb. */
function drawFaults(draw, operations, workers) {
  const all = [...GENTLE, ...HARSH];
  const types = draw
    .pick([[], GENTLE, GENTLE, all, all])
    .filter((type) => draw.chance(type === 'stopAll' ? 0.3 : 0.6));
  if (types.length === 0) return [];
  if (draw.has('migration')) types.push('deploy');
  return times(draw.pick([1, 2, 4]), () => ({
    type: draw.pick(types),
    at: Math.max(
      0,
      draw.pick(operations).at + draw.below(draw.pick([-3_000, 10, 300, 5_000, 30_000])),
    ),
    node: draw.pick(workers),
    forMs: draw.pick([100, 2_000, 8_000, 20_000]),
  })).sort((a, b) => a.at - b.at);
}
