// Claims that finish as `declined` a few times before they are paid. Two operators work on the same
// tickets. They reopen a claim at the same time, again later, and sometimes long after they have
// previewed the plan of the reopening. rules/claims.mjs judges the history and the provider's
// calls.
import { allPages } from './kinds.mjs';
import { providerOf } from './provider.mjs';

const CLAIMS = 5;
/** Each ticket is one value of `once`. */
const TICKETS = ['t1', 't2', 't3'];

function plan({ pick, createdAt, anyTime, atFaults }) {
  return Array.from({ length: CLAIMS }, (_, index) => {
    const key = `d${index}`;
    const input = { key, declines: pick([1, 2, 9, 9]), ms: pick([1, 20, 300]) };
    const reopenings = TICKETS.flatMap((ticket) => {
      const first = pick([...atFaults(), anyTime()]);
      return [first, first + pick([0, 0, 2, 400]), anyTime()].map((at) => ({
        key,
        at,
        how: 'reopen',
        ticket,
        accept: pick([['pay'], ['pay'], ['pay'], ['pay'], []]),
        reviewMs: pick([0, 0, 0, 10, 3_000]),
      }));
    });
    return [{ key, at: createdAt - 1_000, how: 'create', input }, ...reopenings];
  }).flat();
}

function kinds({ xstate: { setup, assign }, defineKind, step }, clock, diary) {
  const pay = step(providerOf(clock, diary), { atMostOnce: true });
  const machine = setup({ actors: { pay } }).createMachine({
    context: ({ input }) => ({ ...input, ticket: 'none', endings: 0 }),
    initial: 'paying',
    states: {
      paying: {
        invoke: {
          src: 'pay',
          input: ({ context: { key, ticket, ms } }) => ({ subject: `${key} ${ticket}`, ms }),
          onDone: [
            { guard: ({ context }) => context.endings < context.declines, target: 'declined' },
            { target: 'paid' },
          ],
          onError: 'declined',
        },
        exit: assign({ endings: ({ context }) => context.endings + 1 }),
      },
      declined: { type: 'final' },
      paid: { type: 'final' },
    },
  });
  const history = { keepMs: Number.POSITIVE_INFINITY };
  return [defineKind({ name: 'claims', machine, history, idleMs: 500 })];
}

async function call({ claims }, planned, _diary, clock) {
  const { key, id, how, input, ticket, accept, reviewMs } = planned;
  if (how === 'create') return claims.create(key, input);
  const confirm = async ({ invocations }) => {
    planned.plannedKey = invocations[0]?.key;
    if (reviewMs > 0) await new Promise((done) => clock.setTimeout(done, reviewMs));
    return true;
  };
  const options = { once: ticket, changes: { ticket }, accept, confirm, by: id };
  try {
    const { applied } = await claims.reopen(key, { from: 'declined', to: 'paying', ...options });
    planned.isRepetition = !applied;
    return applied;
  } catch (error) {
    if (error.code !== 'NOT_REOPENED') throw error;
    planned.refusal = error.reason;
    return false;
  }
}

async function read(sim, { claims }, diary, keys) {
  for (const key of keys) {
    const ref = claims.get(key);
    const history = await sim.settle(allPages((last) => ref.history({ after: last?.seq })));
    if (history.length > 0) diary.composed.claims.push({ key, history });
  }
}

export const claims = { plan, kinds, call, read };
