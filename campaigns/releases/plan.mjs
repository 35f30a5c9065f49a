// Draws an application from a seed. A plan is plain data, and is the same for every build.
import { createHash } from 'node:crypto';

/** The callers send for this long. */
const LOAD_MS = 6_000;
/** A run ends when its work is done, or else after this time. */
const END_MS = 12_000;

/** These limits keep the CPU time of a run low. If a load needs more calls, each takes longer. */
const MAX_CALLS = { service: 400, room: 300, entity: 150, inbox: 150, job: 100 };
const MAX_BYTES = 3_000_000;

const BYSTANDERS = ['service', 'actor', 'topic', 'room', 'http'];
export const STOPS = ['signal', 'cluster.stop', 'replica.stop'];

/** Each theme draws the replicas, the callers and the disturbances of a plan. */
const THEMES = {
  services: (dice) => anyLoad(dice, 'service'),
  'one key in a stop': oneKeyInStop,
  'two stops': twoStops,
  rooms: (dice) => anyLoad(dice, 'room'),
  'asks to entities': (dice) => anyLoad(dice, 'entity'),
  'posts to entities': (dice) => anyLoad(dice, 'inbox'),
  jobs: (dice) => anyLoad(dice, 'job'),
};
const WEIGHTED_THEMES = [
  ...times(5, () => 'services'),
  'one key in a stop',
  'two stops',
  ...Object.keys(THEMES),
];

export function drawPlan(seed) {
  const dice = diceOf(seed);
  const theme = dice.pick(...WEIGHTED_THEMES);
  const { replicas, callers, disturbances } = THEMES[theme](dice);
  return {
    seed,
    theme,
    loadMs: LOAD_MS,
    endMs: END_MS,
    heartbeatIntervalMs: dice.pick(1_500, 5_000),
    replicas,
    notUpgraded: dice.chance(0.2) ? drawNotUpgraded(dice, replicas) : [],
    callers: callers.map((caller, index) => ({ name: `${caller.habit}-${index + 1}`, ...caller })),
    disturbances,
    bystanders: BYSTANDERS.filter(() => dice.chance(0.5)),
    bystanderTimeoutMs: dice.pick(1_000, 2_000),
  };
}

/** Whether a caller's calls only store their work, which runs later. */
export const isQueued = ({ target }) => target === 'inbox' || target === 'job';

export const needsStore = (caller) => caller.target === 'entity' || isQueued(caller);

function anyLoad(dice, target) {
  const replicas = dice.pick(1, 1, 2, 2, 2, 3);
  const kinds = ['signal', 'cluster.stop', 'stall', 'stall', 'join'];
  if (target === 'service') kinds.push('replica.stop', 'reload');
  const disturbances = times(dice.pick(0, 1, 1, 2, 2, 2), () =>
    drawDisturbance(dice, dice.pick(...kinds), dice.below(replicas)),
  );
  return { replicas, callers: drawCallers(dice, target, replicas), disturbances };
}

/** Small calls with one key are in transit, or wait in a backlog, when their replica stops. */
function oneKeyInStop(dice) {
  const replicas = dice.pick(2, 2, 3);
  const writer = {
    ...drawCaller(dice, 'service', 'volleys', 0.05, replicas),
    count: 240,
    window: dice.pick(10, 20),
    timeoutMs: 60_000,
    by: 'key',
    keys: 1,
    cancels: false,
    streams: false,
    inputBytes: 20,
    workMs: dice.pick(1, 3, 20),
    replyBytes: 20,
  };
  const stop = { ...drawDisturbance(dice, dice.pick(...STOPS), 0), stallMs: dice.pick(600, 1_200) };
  const others = dice.chance(0.5) ? [drawMainCaller(dice, 'service', replicas)] : [];
  return { replicas, callers: [writer, ...others], disturbances: [stop] };
}

function twoStops(dice) {
  const replicas = dice.pick(2, 3);
  const stop = drawDisturbance(dice, dice.pick(...STOPS), 0);
  const disturbances = [stop, { ...stop, replica: 1 }];
  return { replicas, callers: drawCallers(dice, 'service', replicas), disturbances };
}

function drawCallers(dice, target, replicas) {
  const lighter = () => {
    const habit = dice.pick('gateway', 'gateway', 'batch', 'burst');
    const caller = drawCaller(dice, 'service', habit, dice.pick(0.05, 0.2, 0.4, 0.7), replicas);
    return { ...caller, startMs: dice.pick(0, 500) };
  };
  return [drawMainCaller(dice, target, replicas), ...times(dice.pick(0, 1, 1, 2), lighter)];
}

function drawMainCaller(dice, target, replicas) {
  const habit = target === 'job' ? 'burst' : dice.pick('batch', 'batch', 'burst', 'gateway');
  return drawCaller(dice, target, habit, dice.pick(0.8, 1.3, 1.6), replicas);
}

/** `load` is the share of the replicas' time that the caller asks for. */
function drawCaller({ pick, chance }, target, habit, load, replicas) {
  const totalMs = load * LOAD_MS * replicas;
  const workMs = Math.max(pick(3, 10, 20, 20, 50, 50), Math.ceil(totalMs / MAX_CALLS[target]));
  const count = Math.ceil(totalMs / workMs);
  const bytes = (...sizes) => Math.min(pick(...sizes), Math.floor(MAX_BYTES / count));
  const style = pick(
    ...times(3, () => 'blocks'),
    'blocks, then awaits',
    'awaits, then blocks',
    'awaits',
  );
  const caller = {
    target,
    habit,
    count,
    window: pick(10, 50, 200, 500),
    startMs: 0,
    timeoutMs:
      habit === 'gateway'
        ? pick(500, 1_000, 2_000, 5_000)
        : pick(5_000, 20_000, 60_000, 60_000, 300_000),
    reusesInput: chance(0.3),
    inputBytes: bytes(20, 3_000, 10_000, 30_000, target === 'service' ? 100_000 : 20),
    workMs,
  };
  if (target === 'job') return { ...caller, style, concurrency: pick(0, 2, 16) };
  // An action of a machine cannot await.
  if (target !== 'service') return { ...caller, style: 'blocks', by: 'key', keys: 6 };
  return {
    ...caller,
    style,
    by: pick('roundRobin', 'leastPending', 'key'),
    keys: 6,
    cancels: chance(0.15),
    streams: chance(0.15),
    replyBytes: bytes(20, 20, 20, 3_000, 100_000),
    isNested: chance(0.15),
    isValidated: chance(0.3),
    concurrency: pick(0, 0, 0, 2, 16),
  };
}

/** The replica is blocked for `stallMs` first, so that calls are in transit when it acts. */
function drawDisturbance({ pick }, kind, replica) {
  const stallMs = kind === 'stall' ? pick(300, 600, 1_200) : pick(0, 0, 0, 300);
  return { kind, replica, atMs: pick(2_000, 2_500, 3_000), stallMs: kind === 'join' ? 0 : stallMs };
}

/** The processes that still run the old release, as in the middle of a rolling deploy. */
function drawNotUpgraded({ pick, below }, replicas) {
  const all = times(replicas, (index) => `replica-${index}`);
  const one = all[below(replicas)];
  return replicas === 1 ? pick(['callers'], all) : pick(['callers'], all, [one], ['callers', one]);
}

function times(count, make) {
  return Array.from({ length: count }, (_, index) => make(index));
}

function diceOf(seed) {
  let throws = 0;
  const random = () =>
    createHash('sha256').update(`${seed} ${throws++}`).digest().readUInt32BE() / 2 ** 32;
  const below = (limit) => Math.floor(random() * limit);
  return {
    below,
    pick: (...choices) => choices[below(choices.length)],
    chance: (share) => random() < share,
  };
}
