// The features and faults that a plan can have. A feature is named after the operation, part, fate
// or option that stands for it in the plan. A change of `DRAWN` changes the plans of all seeds.

/** How a call of a step can go wrong. */
export const FATES = ['error', 'refusal', 'retryAfter', 'hang', 'late', 'bug'];
/** The parts of a job besides steps. */
export const PARTS = ['sleep', 'start', 'child', 'tally', 'wait'];

/** The operations on existing jobs, and how each may select them: by key, or by a list. */
export const TARGETS = {
  cancel: ['key', 'key', 'queued', 'running', 'delayed', 'halted'],
  abort: ['key', 'key', 'queued', 'running', 'delayed', 'halted'],
  note: ['key', 'key', 'queued', 'active', 'halted'],
  restart: ['key', 'queued', 'running', 'delayed', 'halted'],
  forget: ['key', 'key', 'queued', 'running', 'delayed', 'halted'],
  recreate: ['key'],
  result: ['key'],
  watch: ['key'],
  reopen: ['done'],
  retry: ['halted'],
  resolve: ['halted'],
  giveUp: ['halted'],
  rescan: ['halted'],
  retryFailed: ['failed'],
};

/** The features that plan/additions.mjs adds, and that 0.7.0 lacks. */
export const SINCE_1_0 = ['ifFailed', 'runNow', 'trace', 'steady', 'ifThrows'];

/** The features that plan/changes.mjs adds, and that 1.0.0 lacks. */
export const SINCE_1_1 = ['debounced', 'minorVersion'];

/** The feature that plan/changes.mjs adds, and that 1.1.0 lacks. */
export const SINCE_1_2 = ['rerun'];

/** The feature that plan/retention.mjs adds, and that 1.2.0 lacks. */
export const SINCE_1_3 = ['forgetSoonerMs'];

/** The feature that plan/fields.mjs adds, and that 1.3.0 lacks. */
export const SINCE_2_0 = ['newField'];

/** The features that plan/deploys.mjs adds, and that 2.0.0 lacks. */
export const SINCE_3_0 = ['rollback', 'mistake'];

/** The feature that plan/floods.mjs adds. */
const OF_FLOODS = ['flood'];

/** The features that plan/links.mjs adds. */
const OF_LINKS = ['slowLinks', 'slowNode'];

/** The features that `createDraw` enables. */
export const DRAWN = [
  ...FATES,
  ...PARTS,
  ...Object.keys(TARGETS),
  ...['chart', 'forgetAfterMs', 'feed', 'history', 'index', 'migration'],
  ...['maxAwake', 'idleMs', 'handOverMs', 'schedule', 'nextCronTime'],
  ...['width', 'deadlineMs', 'mayFail', 'longMs', 'timeoutMs', 'retries', 'atMostOnce'],
  ...['checkpoints', 'releaseAfterMs', 'chosenLimit', 'group', 'priority'],
  ...['concurrency', 'perNode', 'rate', 'perGroup', 'groupRate', 'pauseOnRetryAfter', 'pause'],
  ...['burst', 'inbox', 'tenants', 'keptShares', 'slowWorker', 'storeMs', 'console'],
  ...['chat', 'rematch', 'spawn'],
  ...['visit', 'lostAnswers', 'presence', 'largeView'],
  ...['publish', 'setMetadata'],
];

export const FEATURES = [
  ...DRAWN,
  ...SINCE_1_0,
  ...SINCE_1_1,
  ...SINCE_1_2,
  ...SINCE_1_3,
  ...SINCE_2_0,
  ...SINCE_3_0,
  ...OF_FLOODS,
  ...OF_LINKS,
];

/** The features that 0.6.0 lacks. Without `visit`, its options are gone too. */
export const SINCE_0_7 = [
  'retryFailed',
  'keptShares',
  'nextCronTime',
  'rematch',
  'spawn',
  'visit',
  'publish',
  'setMetadata',
];

/** The faults of normal operation, under which almost all guarantees must still hold. */
export const GENTLE = ['join', 'stop', 'stopAll', 'deploy'];
export const HARSH = [
  'crash',
  'power',
  'freeze',
  'outage',
  'storeCut',
  'lostReply',
  'reset',
  'cut',
];
/**
 * A pause of a process, which plan/links.mjs adds. It may outlast a lease of the store, but not the
 * heartbeat timeout, so unlike `freeze` it must not cost a room.
 */
export const STALL = 'stall';

/**
 * Some situations need five or more choices to coincide, which independent draws almost never do.
 * So half of the seeds have a theme. It narrows these choices, and leaves all others random. An
 * empty list excludes a feature.
 */
export const THEMES = {
  tenants: {
    workers: [2, 3],
    kinds: [1],
    parts: [1, 2],
    perNode: [1],
    perGroup: [1],
    longMs: [20_000, 35_000],
    tenants: ['one', 'each'],
    concurrency: [],
    maxAwake: [],
    timeoutMs: [],
    deadlineMs: [],
  },
  halts: { rescan: [true], refusal: [true], mayFail: [], parts: [1, 2] },
  failures: { retryFailed: [true], refusal: [true], mayFail: ['always'], chart: [] },
  shares: {
    workers: [2, 3],
    kinds: [1],
    parts: [1],
    concurrency: [3, 6],
    ms: [1_000],
    burst: [120],
    keptShares: [true],
    perNode: [],
    rate: [],
    perGroup: [],
    groupRate: [],
    pauseOnRetryAfter: [],
    group: [],
    priority: [],
    longMs: [],
    hang: [],
    late: [],
    maxAwake: [],
  },
};

/** The plan without these features and faults. All else stays as it was drawn. */
export function without(plan, names) {
  const kept = (entries) => entries.filter((each) => !names.includes(each.type ?? each));
  return JSON.parse(JSON.stringify(plan), (field, value) => {
    if (['operations', 'faults', 'fates'].includes(field)) return kept(value);
    if (field !== 'options') return value;
    return Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name)));
  });
}

export function featuresOf(plan) {
  const parts = plan.kinds.flatMap((kind) => kind.parts);
  const used = [plan, ...plan.limits, ...plan.kinds, ...parts, ...plan.operations].flatMap(
    ({ type, fates = [], options }) => [type, ...fates, ...Object.keys(options)],
  );
  return FEATURES.filter((name) => used.includes(name));
}
