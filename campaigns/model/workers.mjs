// Jobs of two kinds that share a limit with `perNode`, on unequal nodes. rules/workers.mjs judges
// their calls.

export const SLOTS = { n1: 1, n2: 4, n3: 2 };
/** From the first fault until all nodes have recovered, and have ended the disturbed jobs. */
const UNREST_MS = 50_000;
const ACT_MS = 180_000;

function plan({ pick, createdAt, anyTime, atFaults }) {
  const jobs = (name, length, draw) =>
    Array.from({ length }, (_, index) => ({ key: `${name}${index}`, ...draw() }));
  const at = createdAt + UNREST_MS;
  // The keys differ between seeds, so that other jobs share a shard.
  const salt = Math.floor(anyTime());
  return [
    // A step moves after 250 ms, so some of these are moving when a fault begins.
    ...jobs('disturbed', 24, () => ({
      kind: pick(['renders', 'prints']),
      at: pick([anyTime(), pick(atFaults()) - pick([250, 1_000])]),
      input: { ms: pick([20, 400, 2_000]) },
    })),
    ...jobs(`render${salt}-`, 24, () => ({ kind: 'renders', at, input: { ms: 3_000 } })),
    ...jobs(`print${salt}-`, 20, () => ({ kind: 'prints', at, input: { ms: 1_000 } })),
    // These run a promise in many shards while the others move.
    ...jobs(`fetch${salt}-`, 60, () => ({ kind: 'prints', at, input: { fetchMs: 30_000 } })),
  ].map((job) => ({ ...job, isCalm: job.at === at }));
}

function kinds({ xstate: { setup, fromPromise }, defineKind, limit, step }, clock, diary, node) {
  let running = 0;
  const record = async (key, ms, facts) => {
    const call = { key, node, at: diary.now(), ...facts };
    diary.composed.workerCalls.push(call);
    await new Promise((done) => clock.setTimeout(done, ms));
    call.endedAt = diary.now();
  };
  const work = async ({ input }) => {
    running += 1;
    await record(input.key, input.ms, { running });
    running -= 1;
  };
  const fetch = fromPromise(({ input }) => record(input.key, input.fetchMs));
  const invoking = (src) => ({
    invoke: { src, input: ({ context }) => context, onDone: 'done', onError: 'unknown' },
  });
  const kindOf = (name, options) => {
    const machine = setup({ actors: { fetch, work: step(work, options) } }).createMachine({
      context: ({ input }) => input,
      initial: 'new',
      states: {
        new: { always: [{ guard: ({ context }) => context.ms, target: 'working' }, 'fetching'] },
        fetching: invoking('fetch'),
        working: invoking('work'),
        done: {},
        unknown: {},
      },
    });
    return defineKind({ name, machine, idleMs: 500 });
  };
  const cpu = limit('cpu', { perNode: SLOTS[node] });
  return [
    kindOf('renders', { limit: () => cpu, group: ({ input }) => input.key.at(-1) }),
    kindOf('prints', { limit: cpu, atMostOnce: true }),
  ];
}

function call(served, { kind, key, input }) {
  return served[kind].create(key, { ...input, key });
}

async function read(sim, served, diary) {
  for (const created of diary.composed.calls.filter(({ part }) => part === 'workers')) {
    const snapshot = await sim.settle(served[created.kind].get(created.key).snapshot());
    diary.composed.workerJobs.push({ ...created, state: snapshot?.value });
  }
}

export const workers = { plan, kinds, call, read, actMs: ACT_MS };
