/** Runs the blocks of docs/guides/transactions.md against real nodes. */
import { expect } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import { nodeOf } from './tabs.ts';

const payment = { id: 'pay-9', order: 'o-17' };

const orderKind = defineKind({
  name: 'orders',
  machine: createMachine({
    context: { settled: 0 },
    on: { settled: { actions: assign({ settled: ({ context }) => context.settled + 1 }) } },
  }),
});

/** `run` passes a code block the variables in its scope, including its imports. */
export async function serveOrders(store: EntityStore) {
  const { cluster } = await nodeOf(store);
  const orders = entities(cluster, orderKind);
  const run = (block: string, names: object = {}): Promise<unknown> => {
    const scope = { orders, payment, ...names };
    const body = `return (async () => {${block.replace(/^import .*$/gm, '')}})()`;
    return new Function(...Object.keys(scope), body)(...Object.values(scope));
  };
  /**
   * Checks how often `settled` has run. A last post is sent first, whose refusal proves that no
   * earlier post is still pending.
   */
  const expectSettled = async (times: number) => {
    await orders.get('o-17').post({ type: 'last' });
    await expect.poll(() => orders.discard({ key: 'o-17' })).toBe(1);
    expect((await orders.get('o-17').snapshot())?.context).toEqual({ settled: times });
  };
  return { orders, run, expectSettled };
}
