// Mails that queue for one permit, and are cancelled while they wait or run.
// rules/mailings.mjs judges what was sent.
import { providerOf } from './provider.mjs';

const MAILS = 12;
const SLOW_MAILS = 3;
/** Longer than a stop waits for an attempt, so that a deploy aborts the mail. */
const SLOW_MS = 8_000;
/** A deferred `cancel` fails after this time, with an error that says that it is stored. */
const PATIENCE_MS = 300;

function plan({ pick, createdAt, anyTime, atFaults }) {
  const cancelled = Array.from({ length: MAILS }, (_, index) => {
    const key = `l${index}`;
    const at = pick([createdAt + 50, createdAt + 1_000, anyTime(), pick(atFaults())]);
    const input = { subject: key, ms: pick([400, 1_500]) };
    return [
      { key, at: createdAt, how: 'create', input },
      ...pick([[{ key, at, how: 'cancel' }], [{ key, at, how: 'cancel' }], []]),
    ];
  }).flat();
  // These are running when a process fails or stops.
  const slow = Array.from({ length: SLOW_MAILS }, (_, index) => {
    const key = `s${index}`;
    return { key, at: atFaults()[0] - 300, how: 'create', input: { subject: key, ms: SLOW_MS } };
  });
  return [...cancelled, ...slow];
}

function kinds({ xstate: { setup }, defineKind, step, hasNoAttempt }, clock, diary) {
  const send = step(providerOf(clock, diary), { atMostOnce: true, concurrency: 1 });
  const machine = setup({ actors: { send } }).createMachine({
    context: ({ input }) => input,
    initial: 'sending',
    states: {
      sending: {
        invoke: {
          id: 'send',
          src: 'send',
          input: ({ context }) => context,
          onDone: 'sent',
          onError: 'unknown',
        },
        on: { cancel: { guard: hasNoAttempt('send'), target: 'cancelled' } },
        meta: { defer: ['cancel'] },
      },
      sent: { on: { cancel: {} } },
      unknown: { on: { cancel: {} } },
      cancelled: {},
    },
  });
  return [defineKind({ name: 'mails', machine, idleMs: 500, handOverMs: 600 })];
}

async function call({ mails }, planned, diary) {
  const { key, how, input } = planned;
  if (how === 'create') return mails.create(key, input);
  try {
    await mails.get(key).ask({ type: 'cancel' }, { timeoutMs: PATIENCE_MS });
  } catch (error) {
    if (error.delivered !== 'yes') throw error;
  }
  planned.storedBy = diary.now();
}

async function read(sim, { mails }, diary, keys) {
  for (const key of keys) {
    const snapshot = await sim.settle(mails.get(key).snapshot());
    if (snapshot) diary.composed.mails.push({ key, state: snapshot.value });
  }
}

export const mailings = { plan, kinds, call, read };
