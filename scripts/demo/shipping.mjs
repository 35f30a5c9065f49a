// The durable order of the demo: it is paid on one node, and ships some seconds later.
import { setTimeout as pause } from 'node:timers/promises';
import { setup } from 'xstate';
import { defineKind, entities } from '../../dist/durable/index.js';
import { reply } from '../../dist/index.js';

export const PACKING_MS = 3_000;
const MAX_ORDERS = 500;

/**
 * `moved` is called for each transition of an order on this node, after the transition is stored.
 */
export function serveOrders(cluster, node, moved) {
  const tell =
    (from, to) =>
    ({ context }) =>
      moved({ chart: context.key, from, to });
  const machine = setup({
    delays: { packing: PACKING_MS },
    actions: { paid: tell('open', 'paid'), shipped: tell('paid', 'shipped') },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'open',
    states: {
      open: { on: { where: { actions: reply(() => node) }, pay: 'paid' } },
      paid: { entry: 'paid', after: { packing: 'shipped' } },
      shipped: { entry: 'shipped', type: 'final' },
    },
  });
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));

  /** The key decides where an order runs, so this tries keys until one runs on this node. */
  return async function payHere() {
    for (let number = 1; number <= MAX_ORDERS; number += 1) {
      const key = `o-${number}`;
      const order = await orders.create(key, { key });
      if ((await order.ask({ type: 'where' })) === node) return order.ask({ type: 'pay' });
      await pause(20);
    }
    throw new Error(`none of ${MAX_ORDERS} orders runs on ${node}`);
  };
}
