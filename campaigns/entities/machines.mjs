// The machines of the entities that the campaign loads, as a user writes them.
import { appendFileSync } from 'node:fs';
import {
  assign,
  enqueueActions,
  fromPromise,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { invocationKey } from '../../dist/durable/index.js';
import { entity, reply } from '../../dist/machine.js';

export const CUSTOMERS = 5;
/** The last events that an order remembers: enough to see each gap and each repetition. */
const MAX_LOG = 400;
const CHARGE_MS = 80;
const WAIT_MS = 300;
const PACK_MS = 150;

/** By version of the machine: the field that holds the last events of an order. */
const LOGS = { 1: 'log', 2: 'events' };

const moveLog =
  (from, to) =>
  ({ value, context: { [LOGS[from]]: log, ...rest } }) => ({
    ...{ value, context: { ...rest, [LOGS[to]]: log } },
  });
export const WAY_UP = { 1: moveLog(1, 2) };
/** The downgrade migration, for version 1 when it is deployed after version 2. */
export const WAY_DOWN = { 2: moveLog(2, 1) };

export const logOf = (context) => context[LOGS[1]] ?? context[LOGS[2]];

/**
 * An order counts events, and runs rounds. Each round has a promise, a delay, a child with a delay
 * of its own, and a message to a customer, which is also an entity. An order can also schedule
 * reminders for given times. Each effect is logged to the file `ledger`.
 */
export function orderMachine(ledger, version) {
  const logName = LOGS[version];
  const note = (entry) =>
    appendFileSync(ledger, `${JSON.stringify({ ...entry, at: Date.now() })}\n`);
  const packer = setup({ delays: { pack: PACK_MS } }).createMachine({
    initial: 'packing',
    states: {
      packing: { after: { pack: { target: 'ready', actions: sendParent({ type: 'packed' }) } } },
      ready: { type: 'final' },
    },
  });
  return setup({
    actors: {
      packer,
      charge: fromPromise(async ({ input, self }) => {
        note({ what: 'charge', key: invocationKey(self), ...input });
        await new Promise((resolve) => setTimeout(resolve, CHARGE_MS));
      }),
    },
    delays: { wait: WAIT_MS },
    actions: {
      tell: reply(({ context }) => context.count),
      mail: ({ context, key }) =>
        note({ what: 'mail', key, order: context.key, round: context.round }),
      expect: assign({ due: () => Date.now() + WAIT_MS }),
      waited: ({ context, key }) =>
        note({ what: 'wait', key, order: context.key, lateMs: Date.now() - context.due }),
      plan: enqueueActions(({ event, enqueue }) => {
        // If the event arrives late, shift all reminders and keep their gaps. Otherwise the overdue
        // ones would all fire now, in any order.
        const from = Math.min(Date.now(), ...event.moments);
        for (const at of event.moments) {
          enqueue.raise({ type: 'remind', at }, { delay: at - from });
        }
      }),
      remind: ({ context, event, key }) =>
        note({ what: 'remind', key, order: context.key, lateMs: Date.now() - event.at }),
      tellCustomer: sendTo(
        ({ context }) => entity('customers', `c${Number(context.key.slice(1)) % CUSTOMERS}`),
        ({ context }) => ({ type: 'bought', order: context.key, round: context.round }),
      ),
    },
  }).createMachine({
    context: ({ input }) => ({
      key: input.key,
      count: 0,
      round: 0,
      rounds: 0,
      due: 0,
      moments: [],
      extra: null,
      [logName]: [],
    }),
    initial: 'open',
    on: {
      add: {
        actions: [
          assign({
            count: ({ context }) => context.count + 1,
            [logName]: ({ context, event }) => [...context[logName], event.number].slice(-MAX_LOG),
          }),
          'tell',
        ],
      },
      mail: { actions: ['mail', 'tell'] },
      bad: {
        actions: assign(() => {
          throw new Error('a bad event');
        }),
      },
      unstorable: { actions: assign({ extra: () => () => {} }) },
      plan: { actions: 'plan' },
      remind: {
        actions: [
          assign({ moments: ({ context, event }) => [...context.moments, event.at] }),
          'remind',
        ],
      },
    },
    states: {
      open: {
        on: {
          go: { target: 'paying', actions: assign({ round: ({ context }) => context.round + 1 }) },
        },
      },
      paying: {
        invoke: {
          src: 'charge',
          input: ({ context }) => ({ order: context.key, round: context.round }),
          onDone: { target: 'waiting', actions: 'mail' },
        },
      },
      waiting: { entry: 'expect', after: { wait: { target: 'packing', actions: 'waited' } } },
      packing: {
        entry: spawnChild('packer', { id: 'packer' }),
        on: {
          packed: {
            target: 'open',
            actions: [
              stopChild('packer'),
              assign({ rounds: ({ context }) => context.rounds + 1 }),
              'tellCustomer',
            ],
          },
        },
      },
    },
  });
}

/** Checks that the rounds of each order arrive once and in order. */
export const customerMachine = setup({}).createMachine({
  context: { total: 0, seen: {}, wrong: [] },
  on: {
    bought: {
      actions: assign(({ context: { total, seen, wrong }, event: { order, round } }) => ({
        total: total + 1,
        seen: { ...seen, [order]: round },
        wrong: (seen[order] ?? 0) + 1 === round ? wrong : [...wrong, `${order}: ${round}`],
      })),
    },
  },
});
