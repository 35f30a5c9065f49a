// Draws the limits and the kinds. A kind starts only later kinds, so each job ends.
import { times } from '../lists.mjs';
import { FATES, PARTS } from './features.mjs';

export function drawLimit(draw, name) {
  const options = draw.options({
    concurrency: [1, 2, 5],
    perNode: [1, 1, 2, 4],
    rate: [
      { count: 3, perMs: 1_000 },
      { count: 20, perMs: 1_000 },
      { count: 20, perMs: 5_000 },
    ],
    perGroup: [1, 2],
    groupRate: [{ count: 2, perMs: 1_000 }, undefined],
    pauseOnRetryAfter: [true, undefined],
  });
  if (!options.concurrency && !options.perNode && !options.rate)
    options[draw.pick(['concurrency', 'perNode'])] = 2;
  return { name, options };
}

export function drawKind(draw, name, laterKinds, limits) {
  const options = draw.options({
    chart: [true],
    forgetAfterMs: [5_000, 60_000],
    schedule: ['minutely', 'oddMinutes', undefined],
    feed: ['single', 'batch', 'failing'],
    history: [true],
    index: [true],
    maxAwake: [2, 10, undefined],
    idleMs: [1, 200, 5_000],
    handOverMs: [25_000],
    migration: ['empty', 'context', 'rename'],
  });
  if (options.schedule) options.nextCronTime = draw.maybe('nextCronTime');
  const isLast = laterKinds.length === 0;
  const unfit = { wait: !options.chart, start: isLast, child: isLast };
  const others = PARTS.filter((type) => draw.has(type) && !unfit[type]);
  const length = draw.choose('parts', [1, 2, 2, 3, 4]);
  const parts = times(length, (index) => {
    const type = length === 1 ? 'step' : draw.pick(['step', 'step', 'step', ...others]);
    const fields = DRAW_PART[type]?.(draw, { isChart: options.chart, laterKinds, limits });
    return { name: `p${index}`, type, options: {}, ...fields };
  });
  return { name, options, parts };
}

const DRAW_PART = {
  sleep: (draw) => ({ ms: draw.pick([1, 300, 8_000, 40_000]) }),
  start: (draw, { laterKinds }) => ({
    kind: draw.pick(laterKinds),
    options: draw.options({ width: [2, 3] }),
  }),
  child: (draw, { laterKinds, isChart }) => ({
    kind: draw.pick(laterKinds),
    options: {
      ...drawInvocation(draw, isChart, 2),
      onExit: draw.pick(['cancel', 'abort', undefined]),
    },
  }),
  step: (draw, { limits, isChart }) => ({
    ms: draw.choose('ms', [0, 20, 300, 2_000]),
    fates: FATES.filter((fate) => draw.maybe(fate)),
    badShare: draw.pick([0.1, 0.3, 0.7]),
    options: {
      ...drawInvocation(draw, isChart, 10),
      ...draw.options({
        longMs: [8_000, 20_000, 55_000],
        chosenLimit: [true, undefined],
        group: [true],
        priority: [true],
        retries: [0, 1, 3],
        timeoutMs: [3_000, 10_000, 600_000],
        atMostOnce: [true],
        checkpoints: [true],
        releaseAfterMs: [2_000],
      }),
      limit: draw.chance(0.85) ? draw.pick(limits).name : undefined,
      ignoresSignal: draw.pick([true, undefined]),
    },
  }),
};

function drawInvocation(draw, isChart, maxWidth) {
  return draw.options({
    width: [2, 3, maxWidth, undefined],
    mayFail: [true, 'always', 'always'],
    ...(isChart && { deadlineMs: [500, 10_000, 30_000] }),
  });
}
