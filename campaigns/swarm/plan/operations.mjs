// Draws what users and operators do. Times count from the end of the quiet start.
import { times, total } from '../lists.mjs';
import { TARGETS } from './features.mjs';

const WITHIN_MS = 30_000;

export function drawOperations(draw, { kinds, limits, workers }) {
  const caller = () => (draw.chance(0.3) ? draw.pick(workers) : undefined);
  const creations = times(draw.pick([2, 3, 4]), (index) => drawCreation(draw, kinds, index));
  const onJobs = Object.keys(TARGETS)
    .filter(draw.has)
    .flatMap((type) => times(draw.pick([1, 2]), () => drawOnJobs(draw, type, creations, kinds)));
  const some = (type, count, fields) =>
    times(draw.maybe(type) ? count : 0, (index) => ({
      type,
      at: draw.below(WITHIN_MS),
      ...fields(index),
    }));
  const often = () => draw.pick([true, true, undefined]);
  const anyNode = () => ({ from: draw.pick(['api', ...workers]) });
  return [
    ...creations,
    ...onJobs,
    ...some('pause', limits.length, (index) => ({
      limit: limits[index].name,
      forMs: draw.pick([500, 10_000, 70_000]),
      options: { isTimed: draw.pick([true, undefined]) },
    })),
    ...some('chat', 2, () => ({ count: 3, options: { rematch: often(), spawn: often() } })),
    ...some('visit', 1, () => ({
      count: 2,
      options: { lostAnswers: often(), presence: often(), largeView: often() },
    })),
    ...some('publish', 2, () => ({ count: 30, gapMs: draw.pick([10, 1_000]), options: anyNode() })),
    ...some('setMetadata', 2, () => ({
      count: 4,
      gapMs: draw.pick([0, 3_000]),
      options: anyNode(),
    })),
  ]
    .sort((a, b) => a.at - b.at)
    .map((each, number) => ({ number, ...each, options: { from: caller(), ...each.options } }));
}

function drawCreation(draw, kinds, index) {
  const kind = draw.pick([kinds[0], ...kinds]);
  const burst = index === 0 ? draw.maybe('burst', [40, 40, 100]) : undefined;
  const affordable = Math.ceil((burst ? 2 * burst : 40) / costOf(kind, kinds));
  return {
    type: 'create',
    at: draw.below(WITHIN_MS),
    kind: kind.name,
    batch: `b${index}`,
    count: Math.min(burst ?? draw.pick([2, 6, 12]), affordable),
    options: {
      burst,
      ...draw.options({ inbox: [true], tenants: ['one', 'each'] }),
      gapMs: draw.pick([undefined, undefined, 250]),
    },
  };
}

/** The entities and calls that one job causes. */
export function costOf({ parts }, kinds) {
  const ofItem = (part) =>
    part.kind
      ? costOf(
          kinds.find(({ name }) => name === part.kind),
          kinds,
        )
      : 1;
  return 1 + total(parts, (part) => (part.options.width ?? 1) * ofItem(part));
}

function drawOnJobs(draw, type, creations, kinds) {
  const { at, kind, batch, count } = draw.pick(creations);
  const target = draw.pick(TARGETS[type]);
  const canPost = ['cancel', 'abort', 'note', 'recreate'].includes(type);
  return {
    type,
    at: at + 1 + draw.below(draw.pick([10, 1_000, 10_000, 30_000])),
    options: canPost ? draw.options({ inbox: [true] }) : {},
    ...(target === 'key'
      ? { kind, batch, count: Math.min(Math.ceil(count / 2), 12) }
      : { kind: draw.pick([kind, draw.pick(kinds).name]), target, count: draw.pick([2, 5]) }),
  };
}
