/** What browsers may see and do. Whatever is not named here stays on the server. */
import type { Exposed } from 'chartmesh/client';
import type { EntitiesOf } from 'chartmesh/durable';
import { type Caller, expose, type Handler, web } from 'chartmesh/web';
import * as v from 'valibot';
import type { orderKind, showKind } from './kinds.ts';
import type { OrderContext } from './order.ts';
import { Id, NewOrder } from './routes.ts';
import { sum } from './show.ts';

interface OrderFacts {
  readonly caller: Caller;
  readonly context: OrderContext;
}

interface NewOrderFacts {
  readonly caller: Caller;
  readonly key: string;
  readonly data: v.InferOutput<typeof NewOrder>;
}

/** These rules hold for both versions. `settled` is missing, so no customer can send it. */
export const ORDER_RULES = {
  read: ({ caller, context }: OrderFacts) => caller.id === context.customer,
  view: ({ context: { seats, cents, shipments, problem } }: OrderFacts) => ({
    seats,
    cents,
    shipments,
    problem,
  }),
  events: { pay: null, cancel: null, refund: null },
  send: () => true,
  create: {
    schema: NewOrder,
    allow: ({ key }: NewOrderFacts) => v.is(Id, key),
    input: ({ caller, key, data }: NewOrderFacts) => ({ ...data, id: key, customer: caller.id }),
  },
};

export const exposeOrders = (orders: EntitiesOf<typeof orderKind>) =>
  expose(orders, { ...ORDER_RULES, delays: ['payWithin'] });

/** Everybody sees how many seats are taken, and nobody by which orders. */
const exposeShows = (shows: EntitiesOf<typeof showKind>) =>
  expose(shows, {
    read: () => true,
    view: ({ context: { capacity, centsPerSeat, held, sold } }) => ({
      capacity,
      centsPerSeat,
      held: sum(held),
      sold: sum(sold),
    }),
  });

export function apiOf(orders: Exposed, shows: EntitiesOf<typeof showKind>) {
  return web({
    // As in routes.ts, the header stands in for a login.
    caller({ headers }) {
      const id = headers.get('x-user');
      return v.is(Id, id) ? { id } : null;
    },
    kinds: { orders, shows: exposeShows(shows) },
  });
}

export type Api = Handler<{
  orders: ReturnType<typeof exposeOrders>;
  shows: ReturnType<typeof exposeShows>;
}>;
