/** A list has each entity that its filters name, however its state is stored. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { TableSession } from '../../../src/durable/store/table-session.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { keysIn } from './whole-lists.fixtures.ts';

const order = createMachine({
  initial: 'unpaid',
  states: {
    unpaid: {
      initial: 'new',
      on: { pay: 'paid' },
      states: { new: { on: { remind: 'reminded' } }, reminded: {} },
    },
    paid: {},
  },
});

test.each([
  [[], ['a', 'b', 'c']],
  [
    ['--state', 'unpaid'],
    ['a', 'b'],
  ],
])(
  '`ls entities` with the filter %j includes entities that move into a previously empty state while it runs',
  async (filter, keys) => {
    const node = await LocalNode.start({ nodeName: 'a', store: memoryStore() });
    const orders = entities(node.cluster, defineKind({ name: 'orders', machine: order }));
    for (const key of ['a', 'b', 'c']) await orders.create(key);
    const { find } = TableSession.prototype;
    const spy = vi.spyOn(TableSession.prototype, 'find');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(async function (this: TableSession, query) {
      await orders.get('b').ask({ type: 'remind' });
      await orders.get('c').ask({ type: 'pay' });
      return find.call(this, query);
    });
    const { stdout } = await callProgram([
      'ls',
      'entities',
      'orders',
      ...filter,
      '--seed',
      node.id,
    ]);
    expect(keysIn(stdout)).toEqual(keys);
  },
);
