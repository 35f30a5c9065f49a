// Parents with two child entities each, one invoked and one spawned. A parent stops waiting in
// every possible way, and logs what its children give it. rules/families.mjs judges them.

const PARENTS = 10;
const CHILDREN = ['invoked', 'spawned'];
/**
 * How long a child works. With null, only a `cancel` ends it. With `atBirth` or `afterStep`, it
 * ends without reaching a state that accepts a `cancel`.
 */
const WORK_MS = ['atBirth', 'afterStep', 0, 2_000, 6_000, null, null, null, null];
/**
 * A child stays active for this time after its `cancel`, so that it would count a duplicate
 * `cancel`.
 */
const UNDO_MS = 15_000;
const CALLS = ['leave', 'stop', 'finish', 'forward', 'forward', 'forget', 'resolve', 'forgetChild'];
const CANCEL = { type: 'cancel' };
const RETRIED = { retries: Number.POSITIVE_INFINITY };

function plan({ pick, createdAt, anyTime, atFaults }) {
  return Array.from({ length: PARENTS }, (_, index) => {
    const key = `p${index}`;
    const bornAt = pick([createdAt, pick(atFaults())]);
    const isHasty = pick([true, false, false, false]);
    const input = { key, invoked: pick(WORK_MS), spawned: pick(WORK_MS), isHasty };
    const later = [bornAt + pick([5, 100]), anyTime(), pick(atFaults())]
      .filter((at) => at > bornAt && pick([true, true, false]))
      .map((at) => ({ key, at, how: pick(CALLS), child: pick(CHILDREN) }));
    return [{ key, at: bornAt, how: 'create', input }, ...later];
  }).flat();
}

function parentMachine({ xstate: { setup, assign, spawnChild, stopChild, sendTo }, runEntity }) {
  const inputOf = (child) => (args) => ({
    key: `${args.context.key}.${child}`,
    input: { workMs: args.context[child] },
  });
  const log = (entryOf) => assign({ log: (args) => [...args.context.log, entryOf(args.event)] });
  const logOutput = (child) => ({ actions: log(({ output }) => ({ child, output })) });
  const logError = (child) => ({ actions: log(({ error }) => ({ child, error: error.reason })) });
  const waitsForChild = ({ context }) => context.log.every(({ child }) => child !== 'invoked');
  return setup({ actors: { run: runEntity('children', { cancel: CANCEL }) } }).createMachine({
    context: ({ input }) => ({ ...input, log: [] }),
    entry: spawnChild('run', { id: 'spawned', input: inputOf('spawned') }),
    on: {
      'xstate.done.actor.spawned': logOutput('spawned'),
      'xstate.error.actor.spawned': logError('spawned'),
      stop: { actions: stopChild('spawned') },
      finish: '.finished',
    },
    initial: 'waiting',
    states: {
      waiting: {
        invoke: {
          id: 'invoked',
          src: 'run',
          input: inputOf('invoked'),
          onDone: logOutput('invoked'),
          onError: logError('invoked'),
        },
        after: { 0: { guard: ({ context }) => context.isHasty, target: 'left' } },
        on: {
          leave: 'left',
          forward: {
            guard: waitsForChild,
            actions: [sendTo('invoked', CANCEL), log(() => ({ child: 'invoked', isSent: true }))],
          },
        },
      },
      left: {},
      finished: { type: 'final' },
    },
  });
}

function childMachine({ xstate: { setup, assign }, step }, clock, diary) {
  const endIf = (when) => ({ guard: ({ context }) => context.workMs === when, target: 'ended' });
  return setup({
    actors: { begin: step(() => new Promise((done) => clock.setTimeout(done, 300)), RETRIED) },
    delays: { work: ({ context }) => context.workMs ?? 86_400_000 },
    actions: { count: assign({ cancels: ({ context }) => context.cancels + 1 }) },
  }).createMachine({
    // Each computation produces a different output, so the rules can check that a parent has
    // received the output that was stored.
    context: ({ input }) => ({ ...input, cancels: 0, output: diary.composed.nextNumber() }),
    initial: 'beginning',
    states: {
      beginning: {
        meta: { defer: ['cancel'] },
        always: endIf('atBirth'),
        invoke: { src: 'begin', onDone: [endIf('afterStep'), { target: 'working' }] },
      },
      working: {
        after: { work: 'ended' },
        on: { cancel: { target: 'undoing', actions: 'count' } },
      },
      undoing: { after: { [UNDO_MS]: 'ended' }, on: { cancel: { actions: 'count' } } },
      ended: { type: 'final' },
    },
    output: ({ context }) => context.output,
  });
}

function kinds(chartmesh, clock, diary) {
  const machines = {
    parents: parentMachine(chartmesh),
    children: childMachine(chartmesh, clock, diary),
  };
  return Object.entries(machines).map(([name, machine]) =>
    chartmesh.defineKind({ name, machine, idleMs: 500 }),
  );
}

function call({ parents, children }, { key, id, how, child, input }) {
  if (how === 'create') return parents.create(key, input);
  if (how === 'forget') return parents.forget(key);
  if (how === 'forgetChild') return children.forget(`${key}.${child}`);
  if (how === 'resolve') return parents.resolve(key, child, { output: id });
  return parents.get(key).ask({ type: how });
}

async function read(sim, { parents, children }, diary, keys) {
  for (const key of keys) {
    const refs = [parents.get(key), ...CHILDREN.map((child) => children.get(`${key}.${child}`))];
    const [parent, ...own] = await sim.settle(Promise.all(refs.map((ref) => ref.snapshot())));
    for (const [index, name] of CHILDREN.entries()) {
      diary.composed.children.push({ key, name, parent, child: own[index] });
    }
  }
}

export const families = { plan, kinds, call, read };
