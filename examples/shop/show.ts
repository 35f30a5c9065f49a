/** A show keeps its seats. An order holds some while its customer pays, and then buys them. */
import { type ReplyTo, reply } from 'chartmesh/machine';
import { enqueueActions, setup } from 'xstate';

export type ShowEvent =
  | {
      type: 'hold';
      order: string;
      seats: number;
      replyTo?: ReplyTo<{ isHeld: boolean; cents: number }>;
    }
  | { type: 'confirm'; order: string }
  | { type: 'release'; order: string };

// With this, the compiler checks what other machines send to 'shows'.
declare module 'chartmesh/machine' {
  interface Kinds {
    shows: ShowEvent;
  }
}

export interface ShowInput {
  capacity: number;
  centsPerSeat: number;
}

/** The number of seats of each order. */
type Seats = Record<string, number>;

export const sum = (seats: Seats) => Object.values(seats).reduce((total, each) => total + each, 0);
const without = ({ ...seats }: Seats, order: string) => {
  delete seats[order];
  return seats;
};

export const show = setup({
  types: {
    input: {} as ShowInput,
    context: {} as ShowInput & { held: Seats; sold: Seats },
    events: {} as ShowEvent,
  },
  // Longer than an order waits for its customer and then for the provider.
  delays: { holdFor: 30 * 60_000 },
}).createMachine({
  id: 'show',
  context: ({ input }) => ({ ...input, held: {}, sold: {} }),
  on: {
    hold: [
      {
        guard: ({ context: { capacity, held, sold }, event }) =>
          sum(held) + sum(sold) + event.seats <= capacity,
        actions: [
          enqueueActions(({ context, event: { order, seats }, enqueue }) => {
            enqueue.assign({ held: { ...context.held, [order]: seats } });
            enqueue.raise({ type: 'release', order }, { id: order, delay: 'holdFor' });
          }),
          reply(({ context, event }) => ({
            isHeld: true,
            cents: context.centsPerSeat * event.seats,
          })),
        ],
      },
      // A sold-out show is normal, so it replies. A refused event would become a dead letter.
      { actions: reply(() => ({ isHeld: false, cents: 0 })) },
    ],
    // When the guard says no, the event is refused, and the order that has asked gets an error.
    confirm: {
      guard: ({ context, event }) => Object.hasOwn(context.held, event.order),
      actions: enqueueActions(({ context: { held, sold }, event: { order }, enqueue }) => {
        enqueue.cancel(order);
        enqueue.assign({
          held: without(held, order),
          sold: { ...sold, [order]: held[order] ?? 0 },
        });
      }),
    },
    release: {
      actions: enqueueActions(({ context: { held, sold }, event: { order }, enqueue }) => {
        enqueue.cancel(order);
        enqueue.assign({ held: without(held, order), sold: without(sold, order) });
      }),
    },
  },
});
