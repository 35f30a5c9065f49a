/** The machines of the stored rows. Later releases must resume from these rows: do not change. */
import {
  type AnyEventObject,
  assign,
  createMachine,
  fromPromise,
  type MachineContext,
  sendTo,
  setup,
} from 'xstate';
import { reply } from '../../../../src/actors/refs/reply.ts';
import { defineKind, invocationKey } from '../../../../src/durable/index.ts';
import { askEntity, type StepArgs, step } from '../../../../src/machine.ts';

export const DELIVERY_MS = 5_000;
export const PLACED = new Date('2026-01-02T03:04:05.678Z');

const types = { context: {} as MachineContext, events: {} as AnyEventObject };

/** `charge` gets the key of the invocation, and resolves when the payment has arrived. */
export const orderMachine = (charge: (key: string | undefined) => Promise<unknown>) =>
  setup({
    types,
    delays: { delivery: DELIVERY_MS },
    actors: { charge: fromPromise(({ self }) => charge(invocationKey(self))) },
  }).createMachine({
    context: { placed: null, clerk: null, asker: null, notes: [] },
    initial: 'empty',
    states: {
      empty: {
        on: {
          place: {
            target: 'placed',
            actions: [
              assign({ placed: PLACED, clerk: ({ event }) => event.clerk }),
              reply(() => 'placed'),
            ],
          },
        },
      },
      placed: {
        type: 'parallel',
        on: {
          wait: { actions: assign({ asker: ({ event }) => event.replyTo }) },
          call: { actions: sendTo(({ context }) => context.asker, { type: 'ready' }) },
          price: {
            actions: sendTo(
              ({ context }) => context.clerk,
              ({ event }) => event,
            ),
          },
          shout: {
            actions: sendTo(
              ({ context }) => context.clerk,
              () => ({ type: 'noise', level: 9 }),
            ),
          },
          note: {
            actions: assign({ notes: ({ context, event }) => [...context.notes, event.text] }),
          },
          weigh: { actions: reply(() => '2 kg') },
        },
        states: {
          money: {
            initial: 'asked',
            states: { asked: { invoke: { src: 'charge', onDone: 'paid' } }, paid: {} },
          },
          parcel: {
            initial: 'packed',
            states: { packed: { after: { delivery: 'delivered' } }, delivered: {} },
          },
        },
      },
    },
  });

/** Has no transition for `noise`. */
export const clerkMachine = createMachine({
  types,
  on: {
    price: { actions: reply(() => '12 EUR') },
    weigh: {
      actions: [
        sendTo(
          ({ event }) => event.order,
          () => ({ type: 'note', text: 'from the clerk' }),
        ),
        sendTo(
          ({ event }) => event.order,
          ({ event }) => event,
        ),
      ],
    },
  },
});

/** Has a step, a request to a garage, and a delay that fires without leaving its state. */
export const rentalKind = (charge: (args: StepArgs<unknown>) => Promise<unknown>) => {
  const machine = setup({
    types,
    delays: { nudge: 1 },
    actors: {
      charge: step(charge, { minDelayMs: DELIVERY_MS }),
      price: askEntity('garages', 'price'),
    },
  }).createMachine({
    context: { nudges: 0, price: null },
    after: { nudge: { actions: assign({ nudges: ({ context }) => context.nudges + 1 }) } },
    invoke: {
      src: 'price',
      input: { key: 'g-1', payload: {} },
      onDone: { actions: assign({ price: ({ event }) => event.output }) },
    },
    initial: 'charging',
    states: { charging: { invoke: { src: 'charge', onDone: 'paid' } }, paid: {} },
  });
  return defineKind({ name: 'rentals', machine });
};
