/**
 * Correct scenarios, each of which can be built with one planted bug. `search` replaces `explore`,
 * to compare the engines.
 */
import { assign, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import {
  askEntity,
  entity,
  isDefiniteFailure,
  limit,
  runEntity,
  step,
} from '../../../src/machine.ts';
import { type ExploreOptions, explore } from '../../../src/testing/index.ts';

const real = async (): Promise<void> => {
  throw new Error('the real service was called');
};
const call = () => step(real, { retries: 1 });
const declined = () => Object.assign(new Error('declined'), { retryable: false });

/** An order that calls a bank. */
export function order(bug = '', options?: ExploreOptions, search = explore) {
  const onError = {
    'cancels after any error': 'cancelled',
    'retries under a new key': { target: 'charging', reenter: true },
    'takes an error for a payment': 'paid',
  }[bug] ?? { guard: isDefiniteFailure, target: 'cancelled' };
  const machine = setup({ actors: { charge: call() } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: 'charging', cancel: 'cancelled' }, after: { 600000: 'cancelled' } },
      charging: {
        invoke: { src: 'charge', onDone: 'paid', onError },
        on: bug === 'can be cancelled during the charge' ? { cancel: 'cancelled' } : {},
        after: bug === 'has a deadline during the charge' ? { 30000: 'cancelled' } : {},
      },
      paid: { on: bug === 'can be paid again' ? { pay: 'charging' } : {} },
      cancelled: { type: 'final' },
    },
  });
  const orders = defineKind({ name: 'orders', machine });
  return search(
    {
      kinds: [orders],
      world: () => new Map<string, boolean>(),
      steps: {
        charge: ({ key }, { world, maybe }) => {
          const id = bug === 'passes no idempotency key' ? String(world.size) : key;
          if (!world.has(id)) world.set(id, !maybe('the card is declined'));
          if (!world.get(id)) throw declined();
        },
      },
      start: async ({ of, will, may }) => {
        await of(orders).create('o');
        will('Ann pays', () => of(orders).get('o').ask({ type: 'pay' }));
        may('Ann cancels', () => of(orders).get('o').ask({ type: 'cancel' }));
      },
      always: { 'one charge at most': ({ world }) => world.size <= 1 },
      atEnd: {
        'paid exactly if charged': ({ world, state }) =>
          [...world.values()].includes(true) === state(orders, 'o')?.matches('paid'),
      },
    },
    options,
  );
}

/** A payment whose result arrives by a webhook. */
export function webhook(bug = '', options?: ExploreOptions, search = explore) {
  const count = assign({ payments: ({ context }) => context.payments + 1 });
  const machine = setup({ actors: { charge: call() } }).createMachine({
    context: { payments: 0 },
    initial: 'charging',
    states: {
      charging: {
        invoke: { src: 'charge', onDone: 'awaiting' },
        meta: { defer: bug === 'does not defer an early webhook' ? [] : ['settled'] },
      },
      awaiting: {
        on: { settled: { actions: count as never } },
        after: bug === 'stops listening for a late webhook' ? { 600000: 'closed' } : {},
      },
      closed: {},
    },
  });
  const payments = defineKind({ name: 'payments', machine });
  const once = bug === 'does not deduplicate the webhook' ? {} : { once: 'event-1' };
  return search(
    {
      kinds: [payments],
      world: () => new Set<string>(),
      steps: {
        charge: ({ key }, { world, will, of }) => {
          if (world.has(key)) return;
          world.add(key);
          will('the webhook', () => of(payments).get('p').post({ type: 'settled' }, once));
        },
      },
      start: ({ of }) => of(payments).create('p'),
      atEnd: { 'counted once': ({ state }) => state(payments, 'p')?.context.payments === 1 },
    },
    options,
  );
}

/**
 * Three kinds: a booking holds a seat of a show, and a gate admits the visitors that the show has
 * announced.
 */
export function booking(bug = '', options?: ExploreOptions, search = explore) {
  const toShow = (type: string) => sendTo(entity('shows', 's'), { type });
  const toGate = (type: string) => sendTo(entity('gates', 'g'), { type });
  const bookings = defineKind({
    name: 'bookings',
    machine: setup({ actors: { hold: askEntity('shows', 'hold') } }).createMachine({
      initial: 'holding',
      states: {
        holding: {
          invoke: { src: 'hold', input: { key: 's', payload: {} }, onDone: 'booked' },
          after: {
            60000: {
              target: 'cancelled',
              actions: bug === 'gives up without releasing' ? [] : toShow('release'),
            },
          },
        },
        booked: {
          on: {
            cancel: {
              target: 'cancelled',
              actions:
                bug === 'lets two senders race'
                  ? [toShow('free'), toGate('close')]
                  : toShow('release'),
            },
          },
        },
        cancelled: {},
      },
    }),
  });
  const shows = defineKind({
    name: 'shows',
    machine: setup({}).createMachine({
      initial: 'free',
      states: {
        free: { on: { hold: { target: 'held', actions: toGate('open') } } },
        held: { on: { release: { target: 'free', actions: toGate('close') }, free: 'free' } },
      },
    }),
  });
  const gates = defineKind({
    name: 'gates',
    machine: setup({}).createMachine({
      initial: 'closed',
      states: { closed: { on: { open: 'open' } }, open: { on: { close: 'closed' } } },
    }),
  });
  return search(
    {
      kinds: [bookings, shows, gates],
      start: async ({ of, will }) => {
        await Promise.all([of(shows).create('s'), of(gates).create('g')]);
        will('Ann books', () => of(bookings).create('b'));
        will('Ann cancels', () => of(bookings).get('b').ask({ type: 'cancel' }));
      },
      atEnd: {
        'the seat is held exactly if booked': ({ state }) =>
          state(shows, 's')?.matches('held') === (state(bookings, 'b')?.value === 'booked'),
        'the gate follows the show': ({ state }) =>
          state(gates, 'g')?.matches('open') === state(shows, 's')?.matches('held'),
      },
    },
    options,
  );
}

/** A trip whose child machine books a room, and cancels it after an error. */
export function trip(bug = '', options?: ExploreOptions, search = explore) {
  const room = setup({ actors: { book: call(), cancel: call() } }).createMachine({
    initial: 'booking',
    states: {
      booking: {
        invoke: {
          src: 'book',
          onDone: 'booked',
          onError: bug === 'does not undo a failed booking' ? 'failed' : 'undoing',
        },
      },
      undoing: { invoke: { src: 'cancel', onDone: 'failed' } },
      booked: { type: 'final', output: true },
      failed: { type: 'final', output: false },
    },
    output: ({ event }) => event.output,
  });
  const machine = setup({ actors: { room } }).createMachine({
    initial: 'booking',
    states: {
      booking: {
        invoke: {
          src: 'room',
          onDone: [{ guard: ({ event }) => event.output === true, target: 'booked' }, 'failed'],
        },
      },
      booked: {},
      failed: {},
    },
  });
  const trips = defineKind({ name: 'trips', machine });
  return search(
    {
      kinds: [trips],
      world: () => ({ room: 'free' }),
      steps: {
        book: (_, { world }) => {
          const isLateAllowed = bug === 'has a hotel that takes a booking after its cancellation';
          if (world.room === 'cancelled' && !isLateAllowed) throw declined();
          world.room = 'booked';
        },
        cancel: (_, { world }) => {
          world.room = 'cancelled';
        },
      },
      start: ({ of }) => of(trips).create('t'),
      atEnd: {
        'a room exactly if booked': ({ world, state }) =>
          (world.room === 'booked') === state(trips, 't')?.matches('booked'),
      },
    },
    options,
  );
}

/** A rate-limited import of two pages, with progress. */
export function importing(bug = '', options?: ExploreOptions, search = explore) {
  const provider = limit('provider', { rate: { count: 1, perMs: 5_000 } });
  const machine = setup({
    actors: { copy: step(real, { retries: 1, limit: provider }) },
  }).createMachine({
    initial: 'copying',
    states: { copying: { invoke: { src: 'copy', onDone: 'done' } }, done: {} },
  });
  const imports = defineKind({ name: 'imports', machine });
  return search(
    {
      kinds: [imports],
      world: (): number[] => [],
      steps: {
        copy: ({ progress, report }, { world, maybe }) => {
          for (let page = Number(progress ?? 0); page < 2; page += 1) {
            if (bug === 'reports a page before copying it') report(page + 1);
            if (maybe(`page ${page} fails`)) throw new Error('503');
            if (bug === 'relies on progress to copy only once' || !world.includes(page)) {
              world.push(page);
            }
            report(page + 1);
          }
        },
      },
      start: ({ of }) => of(imports).create('i'),
      atEnd: { 'each page once': ({ world }) => world.join() === '0,1' },
    },
    options,
  );
}

/** A reminder that an action sends. Only a crash repeats an action. */
export function reminder(bug = '', options?: ExploreOptions, search = explore) {
  let mails = new Set<unknown>();
  const machine = setup({
    actions: {
      mail: ({ key }) =>
        void mails.add(bug === 'ignores its key' ? mails.size : key?.split('#')[1]),
    },
  }).createMachine({
    initial: 'waiting',
    states: { waiting: { after: { 600000: 'reminded' } }, reminded: { entry: 'mail' } },
  });
  const reminders = defineKind({ name: 'reminders', machine });
  return search(
    {
      kinds: [reminders],
      world: () => {
        mails = new Set();
        return mails;
      },
      start: ({ of }) => of(reminders).create('r'),
      atEnd: { 'one mail': ({ world }) => world.size === 1 },
    },
    options,
  );
}

/** An order that runs a shipment as a child entity, under a generated key. */
export function shipping(bug = '', options?: ExploreOptions, search = explore) {
  const shipments = defineKind({
    name: 'shipments',
    machine: setup({ actors: { pack: call(), unpack: call() } }).createMachine({
      initial: 'packing',
      states: {
        packing: { invoke: { src: 'pack', onDone: 'packed' }, meta: { defer: ['cancel'] } },
        packed: { on: { cancel: 'unpacking' } },
        unpacking: { invoke: { src: 'unpack', onDone: 'over' } },
        over: { type: 'final' },
      },
    }),
  });
  const cancel = bug === 'abandons its shipment' ? null : { type: 'cancel' };
  const orders = defineKind({
    name: 'orders',
    machine: setup({ actors: { ship: runEntity('shipments', { cancel }) } }).createMachine({
      initial: 'open',
      states: {
        open: { invoke: { src: 'ship', input: {} }, on: { cancel: 'cancelled' } },
        cancelled: { type: 'final' },
      },
    }),
  });
  return search(
    {
      kinds: [orders, shipments],
      world: () => ({ parcel: 'none' }),
      steps: {
        pack: (_, { world }) => {
          if (world.parcel === 'none') world.parcel = 'packed';
        },
        unpack: (_, { world }) => {
          world.parcel = 'unpacked';
        },
      },
      start: async ({ of, may }) => {
        await of(orders).create('o');
        may('Ann cancels', () => of(orders).get('o').ask({ type: 'cancel' }));
      },
      atEnd: {
        'a parcel exactly if open': ({ world, state }) =>
          (world.parcel === 'packed') === state(orders, 'o')?.matches('open'),
      },
    },
    options,
  );
}
