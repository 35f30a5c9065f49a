// Payments whose step always fails, so that they halt until an operator resolves the step or
// retries them with an event. Both lead to the same step again, where a repeated call would show.
// Posts and a delay become due meanwhile. rules/resolutions.mjs judges the history.
import { allPages } from './kinds.mjs';

const PAYMENTS = 5;
const ATTEMPT_MS = 100;
/** A payment normally halts before this delay ends. */
const REMINDER_MS = 1_000;
const INTERVENTIONS = ['output', 'error', 'event'];

function plan({ pick, createdAt, anyTime, atFaults }) {
  return Array.from({ length: PAYMENTS }, (_, index) => {
    const key = `m${index}`;
    const times = [...atFaults(), anyTime(), anyTime()];
    return [
      { key, at: createdAt - 1_000, how: 'create' },
      ...times.map((at) => ({ key, at, how: pick(INTERVENTIONS) })),
      ...times.map((at) => ({ key, at: at - pick([5, 400]), how: 'post' })),
    ];
  }).flat();
}

function kinds({ xstate: { setup, assign }, defineKind, step, isDefiniteFailure }, clock, diary) {
  const charge = async ({ input }) => {
    diary.composed.charges.push({ ...input, at: clock.wallNow() });
    await new Promise((done) => clock.setTimeout(done, ATTEMPT_MS));
    throw new Error('the outcome is unknown');
  };
  const again = {
    target: 'charging',
    reenter: true,
    actions: assign({ round: ({ context }) => context.round + 1 }),
  };
  const machine = setup({
    actors: { charge: step(charge, { retries: 1, minDelayMs: 300 }) },
  }).createMachine({
    context: ({ input }) => ({ ...input, round: 0 }),
    on: { post: { actions: assign({}) } },
    initial: 'charging',
    states: {
      charging: {
        invoke: {
          src: 'charge',
          input: ({ context }) => context,
          onDone: again,
          onError: { ...again, guard: isDefiniteFailure },
        },
        after: { [REMINDER_MS]: { actions: assign({}) } },
        on: { event: again, close: 'closed' },
      },
      closed: {},
    },
  });
  const history = { keepMs: Number.POSITIVE_INFINITY };
  const input = (key) => ({ key });
  return [defineKind({ name: 'payments', machine, input, history, idleMs: 500 })];
}

function call({ payments }, { key, id, how }) {
  if (how === 'create') return payments.create(key, { key });
  if (how === 'post') return payments.get(key).post({ type: 'post', id });
  if (how === 'event') return payments.retry(key, { event: { type: 'event' }, by: id });
  return payments.resolve(key, 'charge', { [how]: id }, { by: id });
}

/**
 * Resumes each halted payment for the last time, so that no post is left waiting, and reads its
 * history.
 */
async function read(sim, { payments }, diary, keys) {
  const close = (key) => payments.retry(key, { event: { type: 'close' }, by: 'close' });
  await sim.settle(Promise.all(keys.map(close)));
  await sim.advance(2_000);
  for (const key of keys) {
    const pageAfter = (last) => payments.get(key).history({ after: last?.seq, notes: true });
    diary.composed.payments.push({ key, history: await sim.settle(allPages(pageAfter)) });
  }
}

export const resolutions = { plan, kinds, call, read };
