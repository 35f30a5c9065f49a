/** The shipment of one extra: a child entity of an order. */
import { hasNoAttempt } from 'chartmesh/machine';
import { assign, setup } from 'xstate';
import { EXTRAS, type Extra } from './extras.ts';
import { calling } from './services.ts';

interface ShipmentInput {
  order: string;
  extra: Extra;
}

/** The order gets this output from either final state, so it says which one was reached. */
export interface ShipmentOutput {
  extra: Extra;
  status: 'shipped' | 'cancelled';
}

export const shipment = setup({
  types: {
    input: {} as ShipmentInput,
    context: {} as ShipmentInput & { hasLeft: boolean },
    events: {} as { type: 'cancel' },
    output: {} as ShipmentOutput,
  },
  actors: { dispatch: calling<ShipmentInput>('/dispatch') },
  delays: { ready: ({ context }) => EXTRAS[context.extra].readyInMs },
}).createMachine({
  id: 'shipment',
  context: ({ input }) => ({ ...input, hasLeft: false }),
  initial: 'preparing',
  states: {
    preparing: { after: { ready: 'dispatching' }, on: { cancel: 'cancelled' } },
    // The parcel may have left as soon as the call has begun, so `cancel` must not interrupt it.
    // Only a call that still waits for its turn is cancelled at once.
    // After the last attempt the shipment halts, and its order waits until staff have resolved it.
    dispatching: {
      meta: { defer: ['cancel'] },
      on: { cancel: { guard: hasNoAttempt('dispatch'), target: 'cancelled' } },
      invoke: {
        id: 'dispatch',
        src: 'dispatch',
        input: ({ context: { order, extra } }) => ({ order, extra }),
        onDone: 'shipped',
      },
    },
    shipped: { type: 'final', entry: assign({ hasLeft: true }) },
    cancelled: { type: 'final' },
  },
  output: ({ context: { extra, hasLeft } }) => ({
    extra,
    status: hasLeft ? 'shipped' : 'cancelled',
  }),
});
