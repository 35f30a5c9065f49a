// Checkouts with parallel steps, and with transitions that throw until their bug is fixed. When an
// entity halts, its other steps are still running. Operators retry before and after the fix.
// rules/checkouts.mjs judges the outputs.
import { providerOf } from './provider.mjs';

const CHECKOUTS = 10;
export const SERVICES = ['charge', 'reserve', 'label'];
/** Each service is called this often in a row, so an output could reach the wrong call. */
export const ROUNDS = 2;
const DURATIONS_MS = [20, 20, 300, 2_000];
const REMINDER_MS = 150;
/** A checkout without a bug ends within this time. */
const CLOSING_MS = 6_000;

function plan({ pick, createdAt, anyTime, atFaults }) {
  const service = () => ({
    isAtMostOnce: pick([true, false]),
    ms: pick(DURATIONS_MS),
    buggyRound: pick([0, 0, 1, null, null]),
  });
  return Array.from({ length: CHECKOUTS }, (_, index) => {
    const key = `c${index}`;
    const services = Object.fromEntries(SERVICES.map((name) => [name, service()]));
    const input = { key, hasBuggyReminder: pick([true, false, false]), ...services };
    const at = pick([createdAt - 1_000, pick(atFaults()) - pick(DURATIONS_MS)]);
    const retries = [at + pick([300, 2_000, 2_500]), pick(atFaults()), anyTime()];
    return [
      { key, at, how: 'create', input },
      { key, at: pick([at + 1_000, anyTime()]), how: 'fix' },
      ...retries.map((time) => ({ key, at: time, how: 'retry' })),
    ];
  }).flat();
}

function kinds({ xstate: { setup, assign }, defineKind, step }, clock, diary, node) {
  const { fixed, requests, throws } = diary.composed;
  const provide = providerOf(clock, diary);
  const request = async (args) => {
    const { input, key, attempt, signal } = args;
    const receipt = `r${requests.length}`;
    const made = { subject: input.subject, key, attempt, receipt, node, at: diary.now() };
    requests.push(made);
    signal.addEventListener('abort', () => {
      if (made.answeredAt === undefined) made.abortedAt = diary.now();
    });
    await provide(args);
    if (!signal.aborted) made.answeredAt = diary.now();
    return receipt;
  };
  const throwUnlessFixed = (key, receipt) => {
    if (fixed.has(key)) return;
    throws.push({ key, receipt, node, at: diary.now() });
    throw new Error('a bug in a transition');
  };
  const regionOf = (name) => {
    const roundOf = ({ log }) => log.filter((entry) => entry.name === name).length;
    const subjectOf = (context) => `${context.key} ${name} ${roundOf(context)}`;
    const end = {
      target: 'choosing',
      actions: assign(({ context, event: { output: receipt = null } }) => {
        if (receipt !== null && roundOf(context) === context[name].buggyRound)
          throwUnlessFixed(context.key, receipt);
        return { log: [...context.log, { name, subject: subjectOf(context), receipt }] };
      }),
    };
    const input = ({ context }) => ({ subject: subjectOf(context), ms: context[name].ms });
    const calling = (src) => ({ invoke: { id: name, src, input, onDone: end, onError: end } });
    const always = [
      { guard: ({ context }) => roundOf(context) === ROUNDS, target: 'over' },
      { guard: ({ context }) => context[name].isAtMostOnce, target: 'once' },
      { target: 'plain' },
    ];
    const steps = { once: calling('once'), plain: calling('plain') };
    return { initial: 'choosing', states: { choosing: { always }, ...steps, over: {} } };
  };
  const remind = assign(({ context }) => {
    if (context.hasBuggyReminder) throwUnlessFixed(context.key, null);
    return {};
  });
  const machine = setup({
    actors: {
      once: step(request, { atMostOnce: true }),
      plain: step(request, { minDelayMs: 100, maxDelayMs: 200 }),
    },
  }).createMachine({
    context: ({ input }) => ({ ...input, log: [] }),
    type: 'parallel',
    after: { [REMINDER_MS]: { actions: remind } },
    states: Object.fromEntries(SERVICES.map((name) => [name, regionOf(name)])),
  });
  // The longest call outlasts `idleMs`, and ends within the hand-over of a deploy.
  return [defineKind({ name: 'checkouts', machine, idleMs: 500, handOverMs: 3_000 })];
}

async function call({ checkouts }, planned, diary) {
  const { key, how, input } = planned;
  if (how === 'create') return checkouts.create(key, input);
  if (how === 'fix') return diary.composed.fixed.add(key);
  return checkouts.retry(key, {}).finally(() => {
    planned.endedAt = diary.now();
  });
}

/** Fixes and retries each checkout, and reads it when its calls have ended. */
async function read(sim, { checkouts }, { composed }, keys) {
  const forEach = (act) => sim.settle(Promise.all(keys.map(act)));
  for (const key of keys) composed.fixed.add(key);
  await forEach((key) => checkouts.retry(key));
  await sim.advance(CLOSING_MS);
  const snapshots = await forEach((key) => checkouts.get(key).snapshot());
  composed.checkouts.push(...snapshots.flatMap((snapshot) => snapshot?.context ?? []));
}

export const checkouts = { plan, kinds, call, read };
