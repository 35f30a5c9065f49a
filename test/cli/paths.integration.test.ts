/** `show` and `history` name the guards that passed and the states that were left at once. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { steady } from './composed.ts';

const machine = setup({ guards: { isFraud: () => false, lacksFunds: () => true } }).createMachine({
  ...{ id: 'order', initial: 'open' },
  states: {
    open: {
      on: {
        pay: [
          { guard: 'isFraud', target: 'refused' },
          { guard: 'lacksFunds', target: 'refused' },
        ],
      },
    },
    refused: { always: 'closed' },
    closed: {},
  },
});

test('`history` and `show` print the guard that passed, and the transient states that a transition went through', async () => {
  const node = await LocalNode.start({ store: memoryStore() });
  const kind = defineKind({ name: 'orders', machine, history: { keepMs: 3_600_000 } });
  const order = await entities(node.cluster, kind).create('a');
  await order.ask({ type: 'pay' });
  const env = { CHARTMESH_SEEDS: node.id };
  const lines = async (...args: string[]) =>
    steady((await callProgram([...args, 'orders/a'], env)).stdout);

  expect((await lines('history')).at(-1)).toBe('2  TIME  pay [lacksFunds]  closed (via refused)');
  expect(await lines('show')).toContain('N s ago: pay [lacksFunds] -> closed (via refused)');
  const json = async (command: string) =>
    JSON.parse(
      (await callProgram([command, 'orders/a', '--json'], env)).stdout.trim().split('\n').at(-1) ??
        '',
    );
  expect((await json('history')).edges).toEqual([
    { from: 'order.open', to: ['order.refused'], event: 'pay', guard: 'lacksFunds' },
    { from: 'order.refused', to: ['order.closed'], event: '', guard: null },
  ]);
  expect((await json('show')).history.steps[1].edges).toEqual([1, 2]);
});
