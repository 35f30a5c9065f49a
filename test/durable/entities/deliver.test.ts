/** `deliver` is a `send` whose caller learns the outcome. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';

const machine = createMachine({
  context: { fields: [] as readonly string[] },
  initial: 'open',
  states: {
    open: {
      on: {
        pay: { target: 'paid', actions: assign({ fields: ({ event }) => Object.keys(event) }) },
      },
    },
    paid: { on: { close: 'closed' } },
    closed: { type: 'final' },
  },
});

async function shop() {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const orders = entities(
    cluster,
    defineKind({ name: 'orders', machine, history: { keepMs: 60_000 } }),
  );
  await orders.create('a');
  return orders;
}

test('`deliver` resolves when the event is stored, and adds no `replyTo` to it', async () => {
  const orders = await shop();
  await orders.deliver('a', { type: 'pay' }, { by: 'ann' });
  expect(await orders.list()).toMatchObject([{ value: 'paid', context: { fields: ['type'] } }]);
  expect((await orders.get('a').history()).at(-1)).toMatchObject({ to: 'paid', by: 'ann' });
});

test('`deliver` rejects if the event is refused, but not for a retry with the same `once`', async () => {
  const orders = await shop();
  const pay = (once: string) => orders.deliver('a', { type: 'pay' }, { once });
  await pay('p-1');
  await pay('p-1');
  await expect(pay('p-2')).rejects.toMatchObject({ reason: 'no_transition' });
  await orders.deliver('a', { type: 'close' });
  await expect(pay('p-3')).rejects.toMatchObject({ reason: 'finished' });
});

test('`deliver` rejects an invalid key and an unknown option', async () => {
  const orders = await shop();
  await expect(orders.deliver('', { type: 'pay' })).rejects.toThrow('key');
  await expect(orders.deliver('a', { type: 'pay' }, Object({ tx: {} }))).rejects.toThrow('tx');
  expect(await orders.count({ in: 'open' })).toBe(1);
});
