// Jobs whose first step outlasts the default timeout. rules/slow-jobs.mjs judges their calls.

const TIMEOUT_MS = 60_000;
const JOBS = 8;
/** A shard may move two timeouts after the faults, and its jobs then need two more calls. */
const ACT_MS = 330_000;
/** From the first fault until all nodes have recovered. */
const UNREST_MS = 40_000;
/** The durations of the first attempt and of later ones, and the number of calls without faults. */
const SHAPES = [
  { firstMs: 60_400, laterMs: 60_400, calls: 1 },
  { firstMs: 70_000, laterMs: 70_000, calls: 2 },
  { firstMs: 70_000, laterMs: 20_000, calls: 2 },
  { firstMs: 60_400, laterMs: 1_000, calls: 2, readsSignal: true },
];

function plan({ pick, createdAt, anyTime, atFaults }) {
  // These time out or succeed while the faults happen.
  const disturbed = Array.from({ length: JOBS }, (_, index) => {
    const input = pick(SHAPES);
    const at = pick([anyTime(), pick(atFaults())]) - pick([TIMEOUT_MS, input.firstMs]);
    return { key: `slow${index}`, at, input };
  });
  const at = createdAt + UNREST_MS;
  const calm = SHAPES.map((input, index) => ({ key: `calm${index}`, at, input, isCalm: true }));
  return [...disturbed, ...calm];
}

function kinds({ defineKind, sequence }, clock, diary, node) {
  const machine = sequence()
    .step('write', async (args) => {
      const { input, attempt } = args;
      diary.composed.slowCalls.push({ key: input.key, attempt, node, at: diary.now() });
      const ms = attempt === 1 ? input.firstMs : input.laterMs;
      await new Promise((done) => clock.setTimeout(done, ms));
      return {
        attempt,
        isLate: ms > TIMEOUT_MS,
        isPartial: input.readsSignal && args.signal.aborted,
      };
    })
    .done(({ write }) => write);
  return [defineKind({ name: 'slowJobs', machine, idleMs: 100 })];
}

function call({ slowJobs }, { key, input }) {
  return slowJobs.create(key, { ...input, key });
}

async function read(sim, { slowJobs }, diary, keys) {
  for (const key of keys) {
    const snapshot = await sim.settle(slowJobs.get(key).snapshot());
    if (snapshot) diary.composed.slowJobs.push({ key, output: snapshot.output?.value });
  }
}

export const slowJobs = { plan, kinds, call, read, leadMs: 70_000, actMs: ACT_MS };
