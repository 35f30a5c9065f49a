// Jobs that run again and again under one key, by `create` with `ifExists: 'replaceFinished'`. Each
// run notes its start and its end. rules/replacements.mjs judges them.

const JOBS = 4;

function plan({ pick, anyTime, atFaults }) {
  return Array.from({ length: JOBS }, (_, index) =>
    [...atFaults(), anyTime(), anyTime()]
      .flatMap((at) => [at, at + pick([5, 200, 2_000])])
      .map((at) => ({ key: `j${index}`, at, wait: pick([true, true, false]), ms: pick([0, 400]) })),
  ).flat();
}

function kinds({ xstate: { setup }, defineKind, step }, _clock, { composed }) {
  const machine = setup({
    // The idempotency key of a step includes the generation, so it differs between two runs.
    actors: { start: step(async ({ input, key }) => void composed.runs.push({ ...input, key })) },
    actions: { end: ({ context }) => composed.endedRuns.add(context.id) },
    delays: { work: ({ context }) => context.ms },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'starting',
    states: {
      starting: { invoke: { src: 'start', input: ({ context }) => context, onDone: 'working' } },
      working: { after: { work: 'ended' } },
      ended: { type: 'final', entry: 'end' },
    },
  });
  return [defineKind({ name: 'jobs', machine, idleMs: 500 })];
}

function call({ jobs }, { key, id, ms, wait }) {
  return jobs.create(key, { id, ms }, { ifExists: 'replaceFinished', wait });
}

/** Runs each job once more. All earlier runs have ended by now, so these calls must replace. */
async function read(sim, served, diary, keys) {
  const last = keys.map((key) => ({ part: 'replacements', key, id: key, ms: 0, isLast: true }));
  diary.composed.calls.push(...last);
  await sim.settle(Promise.all(last.map((each) => call(served, each))));
  await sim.advance(1_000);
}

export const replacements = { plan, kinds, call, read };
