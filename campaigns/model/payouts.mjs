// Payouts to two payees in parallel, in instalments. A failed step halts the entity while the other
// one may run. Operators then call `resolve` and `retry` in any order, and may act on what they
// saw a while ago. rules/payouts.mjs judges the provider's calls.
import { allPages } from './kinds.mjs';
import { providerOf } from './provider.mjs';

const PAYOUTS = 6;
export const PAYEES = ['ann', 'bob'];
export const INSTALMENTS = 3;
const ANSWERS = ['ok', 'ok', 'error', 'error', 'silent', 'offline'];
const TIMEOUT_MS = 2_500;
/** The option with which the command and the console pass the calls that an operator has seen. */
const CONFIRMED = Symbol.for('chartmesh.confirmed');

function plan({ pick, createdAt, anyTime, atFaults }) {
  const payee = () => ({
    isAtMostOnce: pick([true, true, false]),
    handlesUnknown: pick([true, false, false]),
    calls: Array.from({ length: INSTALMENTS }, () => ({
      answer: pick(ANSWERS),
      ms: pick([20, 300, 2_000]),
    })),
  });
  return Array.from({ length: PAYOUTS }, (_, index) => {
    const key = `y${index}`;
    const input = { key, ...Object.fromEntries(PAYEES.map((name) => [name, payee()])) };
    const commands = [...atFaults(), anyTime(), anyTime(), anyTime()].flatMap((at, look) => {
      const how = pick(['retry', 'reset', 'output', 'output', 'error']);
      if (how === 'retry' || how === 'reset') return { key, at, how };
      const resolution = { key, how, payee: pick(PAYEES), look: `${key} ${look}` };
      // A second operator may act on the same observation, after the first has already acted.
      const times = pick([[at], [at, at + pick([5, 700, 3_000])]]);
      const looking = { ...resolution, how: 'look', at: at - 100 };
      return [looking, ...times.map((time) => ({ ...resolution, at: time }))];
    });
    const at = pick([createdAt - 1_000, pick(atFaults()) - 100]);
    return [{ key, at, how: 'create', input }, ...commands];
  }).flat();
}

function kinds(chartmesh, clock, diary) {
  const { xstate, defineKind, step, isDefiniteFailure } = chartmesh;
  const { setup, assign } = xstate;
  const pay = providerOf(clock, diary);
  const regionOf = (payee) => {
    const roundOf = ({ log }) => log.filter((entry) => entry.payee === payee).length;
    const end = (entryOf) => ({
      target: 'choosing',
      actions: assign({
        log: ({ context, event }) => [
          ...context.log,
          { payee, round: roundOf(context), ...entryOf(event) },
        ],
      }),
    });
    const paying = (src) => ({
      invoke: {
        id: payee,
        src,
        input: ({ context }) => ({
          subject: `${context.key} ${payee} ${roundOf(context)}`,
          ...context[payee].calls[roundOf(context)],
        }),
        onDone: end(({ output }) => ({ outcome: 'done', by: output })),
        onError: [
          {
            guard: isDefiniteFailure,
            ...end(({ error }) => ({ outcome: 'failed', by: error.message })),
          },
          {
            guard: ({ context }) => context[payee].handlesUnknown,
            ...end(() => ({ outcome: 'unknown' })),
          },
        ],
      },
    });
    const always = [
      { guard: ({ context }) => roundOf(context) === INSTALMENTS, target: 'paid' },
      { guard: ({ context }) => context[payee].isAtMostOnce, target: 'once' },
      { target: 'plain' },
    ];
    const states = { choosing: { always }, once: paying('once'), plain: paying('plain'), paid: {} };
    return { initial: 'choosing', states };
  };
  const options = { retries: 1, minDelayMs: 200, timeoutMs: TIMEOUT_MS };
  const machine = setup({
    actors: { once: step(pay, { ...options, atMostOnce: true }), plain: step(pay, options) },
  }).createMachine({
    context: ({ input }) => ({ ...input, log: [] }),
    type: 'parallel',
    states: Object.fromEntries(PAYEES.map((payee) => [payee, regionOf(payee)])),
  });
  const history = { keepMs: Number.POSITIVE_INFINITY };
  // A short hand-over lets a deploy cut attempts off.
  return [defineKind({ name: 'payouts', machine, history, idleMs: 500, handOverMs: 600 })];
}

async function call({ payouts }, planned, { composed: { sights } }) {
  const { key, id, how, input, payee, look } = planned;
  if (how === 'create') return payouts.create(key, input);
  if (how === 'retry') {
    const { steps = [] } = (await payouts.get(key).snapshot()) ?? {};
    return payouts.retry(key, { by: id, [CONFIRMED]: steps });
  }
  if (how === 'reset') return payouts.retry(key, { by: id, resetAttempts: true });
  if (how === 'look') {
    const { context, steps = [] } = (await payouts.get(key).snapshot()) ?? {};
    const idempotencyKey = steps.find((each) => each.id === payee)?.key;
    const round = context?.log.filter((entry) => entry.payee === payee).length;
    return idempotencyKey !== undefined && sights.set(look, { idempotencyKey, round });
  }
  if (!sights.has(look)) return false;
  const { idempotencyKey, round } = sights.get(look);
  planned.round = round;
  return payouts.resolve(key, payee, { [how]: id }, { by: id, idempotencyKey });
}

/** Resolves every step of a halted payout, until all instalments have ended. */
async function read(sim, { payouts }, diary, keys) {
  const close = async (key) => {
    const { halted, steps = [] } = (await payouts.get(key).snapshot()) ?? {};
    if (halted !== undefined) await payouts.resolve(key, steps[0].id, { output: 'closing' });
    return steps.length > 0;
  };
  for (let left = 4 * INSTALMENTS * PAYEES.length; left > 0; left -= 1) {
    if (!(await sim.settle(Promise.all(keys.map(close)))).includes(true)) break;
    await sim.advance(TIMEOUT_MS + 500);
  }
  for (const key of keys) {
    const ref = payouts.get(key);
    const snapshot = await sim.settle(ref.snapshot());
    if (snapshot === undefined) continue;
    const history = await sim.settle(
      allPages((last) => ref.history({ after: last?.seq, notes: true })),
    );
    diary.composed.payouts.push({
      key,
      snapshot,
      notes: history.flatMap(({ notes = [] }) => notes),
    });
  }
}

export const payouts = { plan, kinds, call, read };
