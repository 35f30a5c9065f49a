// Kinds of `defineKind` with steps, history, a feed and an index. Every build since 0.1.0-c runs
// this same program, which uses only the public API.
import { appendFileSync } from 'node:fs';

const DAY_MS = 86_400_000;

export function createShop(parts) {
  const { cluster, durable } = parts;
  const shop = {
    async serve(effects, name) {
      const kinds = defineKinds(parts, effects, name);
      shop.orders = durable.entities(cluster, kinds.orders);
      shop.accounts = durable.entities(cluster, kinds.accounts);
      await Promise.all([shop.orders.started, shop.accounts.started]);
      shop.feed = shop.orders.feed('audit', async ({ key, seq, event }, tx) => {
        await tx.query('insert into audit values ($1, $2, $3)', [key, seq, event.type]);
      });
    },
  };
  return shop;
}

/**
 * An event may name a process in `failsOn`. Its work then hangs, fails or crashes in that process
 * and succeeds in all others, so that each process can leave unfinished work to the next one.
 */
function defineKinds({ build, durable, machine, xstate }, effects, name) {
  const { askEntity, entity, reply, step } = machine;
  const { assign, sendTo, setup } = xstate;
  const failsHere = ({ failsOn }) => failsOn === name;
  const record = (what, key) =>
    appendFileSync(effects, `${JSON.stringify({ build, what, key })}\n`);
  const log = (entryOf) => assign({ log: (args) => [...args.context.log, entryOf(args.event)] });

  const charge = step(
    ({ input, key }) => {
      record(input.order, key);
      return failsHere(input) ? new Promise(() => {}) : Promise.resolve('charged');
    },
    { concurrency: 1 },
  );
  const refund = step(
    async ({ input, key }) => {
      record(input.order, key);
      if (failsHere(input)) throw new Error('status 503');
      return 'refunded';
    },
    { retries: Number.POSITIVE_INFINITY, minDelayMs: 1_000, maxDelayMs: 1_000 },
  );
  const invoke = (src, input) => ({
    invoke: { src, input, onDone: { target: 'open', actions: log(({ output }) => output) } },
  });
  const stepInput = ({ context, event }) => ({ order: context.key, failsOn: event.failsOn });

  const order = setup({
    actors: { charge, refund, price: askEntity('accounts', 'price') },
    actions: {
      remember: assign({ failsOn: ({ event }) => event.failsOn }),
      note: log(({ text }) => text),
      count: reply(({ context }) => context.log.length),
      nameBuild: reply(() => build),
      book: sendTo(({ context }) => entity('accounts', context.key), { type: 'book' }),
      // An action runs after its state is stored, so the process leaves exactly that state.
      crash: ({ event }) => failsHere(event) && process.kill(process.pid, 'SIGKILL'),
      check: log(() => 'checked'),
      fail: assign(({ context }) => {
        if (failsHere(context)) throw new Error('the check has failed');
        return {};
      }),
    },
    delays: { moment: 1, soon: 500, month: 30 * DAY_MS },
  }).createMachine({
    context: ({ input }) => ({ ...input, log: [] }),
    initial: 'open',
    on: { note: { actions: ['note', 'count'] }, whichBuild: { actions: 'nameBuild' } },
    states: {
      open: {
        on: {
          pay: 'paying',
          refund: 'refunding',
          quote: { target: 'quoting', actions: 'book' },
          reserve: 'reserved',
          remind: { target: 'reminding', actions: 'crash' },
          check: { target: 'checking', actions: 'remember' },
          close: 'closed',
        },
      },
      paying: invoke('charge', stepInput),
      refunding: invoke('refund', stepInput),
      quoting: invoke('price', ({ context }) => ({ key: context.key })),
      reserved: { after: { month: 'closed' } },
      reminding: { after: { soon: { target: 'open', actions: log(() => 'reminded') } } },
      checking: { after: { moment: { target: 'open', actions: ['fail', 'check'] } } },
      closed: { type: 'final' },
    },
  });

  const account = setup({
    actions: {
      book: assign({ bookings: ({ context }) => context.bookings + 1 }),
      price: reply(({ context }) => `${context.bookings} booked`),
    },
  }).createMachine({
    context: { bookings: 0 },
    on: { book: { actions: 'book' }, price: { actions: 'price' } },
  });

  return {
    orders: durable.defineKind({
      name: 'orders',
      machine: order,
      history: { keepMs: DAY_MS },
      feeds: ['audit'],
      index: { customer: ({ context }) => context.customer },
    }),
    accounts: durable.defineKind({ name: 'accounts', machine: account, input: () => undefined }),
  };
}
