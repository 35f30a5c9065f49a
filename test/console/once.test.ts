/** The console's `resolve` and `retry` for calls that must not be repeated. */
// @module-tag slow
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { LocalNode } from '../support/local-node.ts';
import { consoleOf } from './client.ts';

test('resolve names the step that remains, and only a single retry repeats it', async () => {
  const calls: string[] = [];
  const pay = step<void, string>(
    async ({ input, attempt }) => {
      calls.push(input);
      if (input === 'bob') await new Promise(() => {});
      if (attempt === 1) throw new Error('no response');
    },
    { atMostOnce: true, key: ({ input }) => `pay-${input}` },
  );
  const invoke = (id: string) => ({ id, src: 'pay', input: id, onDone: {} }) as const;
  const machine = setup({ actors: { pay } }).createMachine({
    invoke: [invoke('ann'), invoke('bob')],
  });
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  const order = await entities(cluster, defineKind({ name: 'orders', machine })).create('o');
  const halted = async () => (await order.snapshot())?.halted;
  await expect.poll(halted).toBeDefined();
  const act = (route: string, body: object) =>
    consoleOf(cluster).api(route, { machine: 'entity:orders', key: 'o' }, { body });
  const resolve = (idempotencyKey: string) =>
    act('resolve', { step: 'bob', idempotencyKey, output: null });

  expect(await resolve('pay-ann')).toHaveProperty('noEffect');
  expect(await resolve('pay-bob')).toEqual({
    remark: expect.stringContaining('the outcome of the step "ann" is unknown'),
  });
  await act('retry-many', { after: null, keys: ['o'] });
  expect([calls, await halted()]).toEqual([['ann', 'bob'], expect.stringMatching(/not repeated/)]);
  expect(await act('retry', {})).toEqual({});
  expect(calls).toEqual(['ann', 'bob', 'ann']);
});
