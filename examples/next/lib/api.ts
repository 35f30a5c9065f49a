import { expose, web } from 'chartmesh/web';
import { orders } from './orders';

export const api = web({
  // A real application reads its session here, and compares the caller in `read` and `send`.
  caller: () => ({ id: 'guest' }),
  kinds: {
    orders: expose(orders, {
      read: () => true,
      send: () => true,
      view: ({ context }) => ({ cents: context.cents }),
      events: { add: null, pay: null },
    }),
  },
});

export type Api = typeof api;
