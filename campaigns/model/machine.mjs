// Builds the XState machine of a design, which has to behave like `Life` in model.mjs.
//
// The machine notes each step that it computes in the diary, and keeps the number of the last step
// in its context. Answers, messages and effects carry such a number. So whatever leaves an entity
// proves that this step and all steps before it were stored.
import { hasGroupRates, limitOptions } from './limits.mjs';
import { DONE, FIRST } from './model.mjs';

export function padding({ bytes = 0, values = 0 } = {}) {
  return values > 0 ? new Array(values).fill(7) : 'x'.repeat(bytes);
}

/** A dead letter shows only the type of its event, so the type that is sent ends with the id. */
export function named(event) {
  return { ...event, type: `${event.type}.${event.id}` };
}

/** Beyond the limit of a record, which is 20 MiB. */
const EXCESS = { bytes: 22_000_000 };

/** `host` has the `node`, its `process` and `clock`, the `diary`, and `refTo(entity)`. */
export function machineOf(chartmesh, design, host) {
  const { setup, assign, emit } = chartmesh.xstate;
  const emitted = design.isKind ? [emit(({ context: { step } }) => ({ type: 'step', step }))] : [];
  const job = jobOf(chartmesh, design, host);
  const states = Object.entries(design.states);
  return setup({
    actors: { job, helper: helperOf(chartmesh, job) },
    actions: actionsOf(chartmesh, host, emitted),
    delays: Object.fromEntries(states.map(([name, { after }]) => [name, after?.ms ?? 0])),
  }).createMachine({
    context: ({ input }) => {
      const entity = `${design.name}/${input.key}`;
      const step = host.diary.step({ entity, parent: null, type: 'birth' });
      return { entity, step, entered: step, total: 0, ballast: '', kept: {} };
    },
    entry: emitted,
    initial: FIRST,
    states: {
      ...Object.fromEntries(states.map(([name, state]) => [name, stateOf(name, state)])),
      [DONE]: { type: 'final', entry: [assign({ ballast: '' }), 'mail'] },
    },
    output: ({ context }) => ({ type: 'output', step: context.step, total: context.total }),
  });
}

function stateOf(state, { on, after, invoke }) {
  const note = (type, idOf = ({ event }) => event.id) => ({
    type: 'note',
    params: (args) => ({ state, type, id: idOf(args) }),
  });
  const resultId = ({ event }) => event.output;
  const rules = Object.entries(on).map(([type, { target, mails }]) => [
    `${type}.*`,
    { target, reenter: true, actions: [note(type), type, ...(mails ? ['mail'] : [])] },
  ]);
  return {
    entry: 'enter',
    on: {
      ...Object.fromEntries(rules),
      release: { actions: [note('release'), 'release'] },
      ring: { actions: [note('ring'), 'mail'] },
      report: { actions: note('report') },
      fuse: { actions: ['fuse', note('fuse')] },
      'xstate.done.actor.*': { actions: [note('result', resultId), 'dismiss'] },
    },
    after: after && {
      [state]: {
        target: after.target,
        actions: note('after', ({ context }) => `after ${context.entered}`),
      },
    },
    invoke: invoke && {
      id: `job-${state}`,
      src: 'job',
      input: ({ context: { step } }) => ({ id: `invoke ${step}`, step, ms: invoke.ms }),
      onDone: { target: invoke.target, actions: note('invoke', resultId) },
    },
  };
}

function actionsOf({ xstate, reply }, { diary, refTo }, emitted) {
  const { assign, enqueueActions, stopChild } = xstate;
  const nothing = assign({});
  const answerOf = ({ context: { step, total }, event }) => ({
    type: 'answer',
    step,
    total,
    padding: padding(event.size),
  });
  const spawn = (src, name) =>
    enqueueActions(({ context: { step }, event: { ms }, enqueue }) => {
      const id = `${name} ${step}`;
      enqueue.spawnChild(src, { id, input: { id, step, ms } });
    });
  const send = (more) =>
    enqueueActions(({ context, event, enqueue }) => {
      for (const message of event.messages) {
        const sent = { ...named(message.event), cause: context.step, ...more(event) };
        enqueue.sendTo(refTo(message.to), sent);
      }
    });
  return {
    note: enqueueActions(({ context, event, enqueue }, { state, type, id }) => {
      const { entity, step: parent, total, ballast } = context;
      const before = { state, total, ballast: ballast.length };
      const step = diary.step({ entity, parent, type, id, cause: event.cause, before });
      enqueue.assign({ step, total: total + (event.amount ?? 0) });
      for (const action of emitted) enqueue(action);
    }),
    enter: assign({ entered: ({ context }) => context.step }),
    mail: ({ context: { step }, key }) => diary.effect({ id: `mail ${step}`, step, key }),
    add: nothing,
    end: nothing,
    get: reply(answerOf),
    keep: enqueueActions(({ context, event, enqueue }) => {
      const id = `release ${context.step}`;
      enqueue.assign({ kept: { ...context.kept, [id]: event.replyTo ?? null } });
      enqueue.raise({ type: 'release', id }, { delay: event.ms });
    }),
    release: enqueueActions(({ context, event, enqueue }) => {
      const { [event.id]: asker, ...kept } = context.kept;
      if (asker) enqueue.sendTo(asker, answerOf({ context, event }));
      enqueue.assign({ kept });
    }),
    pass: send(({ replyTo }) => (replyTo ? { replyTo } : {})),
    tell: send(() => ({})),
    remind: enqueueActions(({ context, event, enqueue }) => {
      for (const [index, delay] of event.delays.entries()) {
        enqueue.raise({ type: 'ring', id: `ring ${context.step} ${index}` }, { delay });
      }
    }),
    work: spawn('job', 'work'),
    child: spawn('helper', 'child'),
    dismiss: stopChild(({ event }) => event.output),
    trip: enqueueActions(({ context, event: { ms, until }, enqueue }) => {
      enqueue.raise({ type: 'fuse', id: `fuse ${context.step}`, until }, { delay: ms });
    }),
    fuse: assign(({ context, event }) => {
      if (diary.now() >= event.until) return {};
      diary.fuses.push({ entity: context.entity, at: diary.now() });
      throw new Error('the fuse has blown');
    }),
    fill: assign({ ballast: ({ event }) => padding(event.size) }),
    overfill: assign({ excess: () => padding(EXCESS) }),
    boom: assign(() => {
      throw new Error('boom');
    }),
  };
}

function jobOf(chartmesh, { hasSteps, hasLimit }, { node, process, clock, diary }) {
  const { xstate, invocationKey, step } = chartmesh;
  const run = ({ id, step, ms }, key, signal) => {
    diary.effect({ id, step, key });
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => resolve(id), ms);
      signal.addEventListener('abort', () => clock.clearTimeout(timer));
    });
  };
  if (!hasSteps) {
    return xstate.fromPromise(({ input, self, signal }) => run(input, invocationKey(self), signal));
  }
  const hasAllRates = hasGroupRates(chartmesh);
  const runAttempt = ({ input, key, signal }) => {
    const attempt = { ...input, node, process, hasLimit, hasAllRates, at: diary.now() };
    diary.attempts.push(attempt);
    if (!hasLimit) return run(input, key, signal);
    // An aborted attempt keeps its permit until it settles.
    return new Promise((resolve, reject) => {
      run(input, key, signal).then(resolve);
      signal.addEventListener('abort', () => {
        attempt.abortedAt = diary.now();
        reject(signal.reason);
      });
    });
  };
  return step(runAttempt, hasLimit ? limitOptions(chartmesh) : {});
}

function helperOf({ xstate: { setup, sendParent } }, job) {
  const report = sendParent(({ context }) => ({ type: 'report', id: `report ${context.step}` }));
  return setup({ actors: { job }, delays: { pause: ({ context }) => context.ms } }).createMachine({
    context: ({ input }) => input,
    initial: 'waiting',
    states: {
      waiting: { after: { pause: { target: 'working', actions: report } } },
      working: {
        invoke: { id: 'job', src: 'job', input: ({ context }) => context, onDone: 'over' },
      },
      over: { type: 'final' },
    },
    output: ({ context }) => context.id,
  });
}
