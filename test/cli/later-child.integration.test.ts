/**
 * `resolve`, in the command line and in the console, ends only the child invocation that the
 * operator was shown, and never one that started later.
 */
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import type { Work } from '../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { runEntity } from '../../src/machine.ts';
import { consoleOf } from '../console/client.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { typed } from './shop.ts';

/** An order that replaces its child at each `ship`. */
async function shop() {
  const machine = setup({
    actors: { ship: runEntity('parcels', { cancel: null }), audit: createMachine({}) },
  }).createMachine({
    // With a child machine, the command asks even about a step that it does not see.
    invoke: { src: 'audit' },
    initial: 'idle',
    on: { ship: '.shipping' },
    states: {
      idle: {},
      shipping: { invoke: { id: 'ship', src: 'ship', input: {}, onDone: 'shipped' } },
      shipped: {},
    },
  });
  const { cluster, id } = await LocalNode.start({ guestsMayManage: true, store: memoryStore() });
  await entities(cluster, defineKind({ name: 'parcels', machine: createMachine({}) })).started;
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  const order = await orders.create('o');
  const args = ['resolve', 'orders/o', 'ship', '--output', 'null'];
  return {
    cluster,
    ship: async () => void (await order.ask({ type: 'ship' })),
    value: async () => (await order.snapshot())?.value,
    resolve: (duringPrompt?: () => Promise<void>) =>
      callProgram(args, { CHARTMESH_SEEDS: id }, typed('y\n', true, duringPrompt)),
  };
}

test.each([
  ['replaces the one shown', true, 'that call may have ended'],
  ['is the first', false, 'has changed meanwhile'],
])(
  '`resolve` fails, and leaves a child running, if that child starts during the confirmation prompt and %s',
  async (_, hasOne, text) => {
    const { ship, value, resolve } = await shop();
    if (hasOne) await ship();
    expect(await resolve(ship)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) });
    expect(await value()).toBe('shipping');
    expect(await resolve()).toMatchObject({ code: 0 });
    expect(await value()).toBe('shipped');
  },
);

test("the console's resolve has no effect on a child that has started since the page was shown", async () => {
  const { cluster, ship, value } = await shop();
  const entity = { machine: 'entity:orders', key: 'o' };
  const shownKey = async () =>
    (await consoleOf(cluster).view<{ work: readonly Work[] }>('instance', entity)).work[0]
      ?.idempotencyKey;
  const resolve = (idempotencyKey: unknown) =>
    consoleOf(cluster).api('resolve', entity, {
      body: { step: 'ship', idempotencyKey, output: null },
    });
  await ship();
  const first = await shownKey();
  await ship();
  expect(await resolve(first)).toHaveProperty('noEffect');
  expect(await value()).toBe('shipping');
  expect(await resolve(await shownKey())).toEqual({ fate: 'wentOn' });
  expect(await value()).toBe('shipped');
});
