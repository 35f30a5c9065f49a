import { describe, expect, test } from 'vitest';
import { assign, createMachine, sendTo } from 'xstate';
import { defineKind, memoryStore } from '../../../src/durable/index.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { fail } from './entity-nodes.ts';
import { KindNode, machineWith } from './kind-node.ts';

const CANCEL = { type: 'cancel' };

/** An order whose parcel throws as it starts, until `fix` is called. */
async function shop({
  cancel = null as typeof CANCEL | null,
  shipping = {},
  stores = {},
  root = {},
} = {}) {
  let isFixed = false;
  const parcels = defineKind({
    name: 'parcels',
    machine: createMachine({
      context: () => (isFixed ? { cancels: 0 } : fail()),
      on: { cancel: { actions: assign({ cancels: ({ context }) => context.cancels + 1 }) } },
    }),
  });
  const orderOf = (onError?: string) => {
    const invoke = { id: 'ship', src: 'ship', input: { key: 'p' }, ...(onError && { onError }) };
    const states = { shipping: { invoke, on: { leave: 'idle' }, ...shipping }, idle: {} };
    const ship = runEntity('parcels', { cancel });
    const pay = step(() => new Promise(() => {}));
    const machine = machineWith({ ship, pay }, { initial: 'shipping', states, ...root });
    return defineKind({ name: 'orders', machine });
  };
  const orders = orderOf();
  const site = await KindNode.start([orders, parcels], stores);
  return {
    site,
    orders,
    parcels,
    orderOf,
    fix: () => {
      isFixed = true;
    },
    retry: () => site.run(site.of(orders).retry('o')),
    halted: async () => (await site.snapshot(orders, 'o')).halted,
    parcel: () => site.snapshot(parcels, 'p'),
  };
}

describe('a parent that has halted because its child could not be created', () => {
  test('halts again after each retry, until the cause is fixed', async () => {
    const { site, orders, fix, retry, halted, parcel } = await shop();
    await site.create(orders, 'o');
    await retry();
    expect(await halted()).toContain('The creation of the child parcels/p failed');
    expect(await site.letters()).toEqual([]);
    fix();
    await site.crash();
    await retry();
    expect([await halted(), (await parcel()).parent]).toEqual([undefined, 'orders/o']);
  });

  test('reports a key that is in use, and recovers after the suggested `forget` and a `retry`', async () => {
    const { site, orders, parcels, fix, retry, halted, parcel } = await shop();
    fix();
    await site.create(parcels, 'p');
    await site.create(orders, 'o');
    expect(await halted()).toMatch(/parcels\/p failed: its key is in use.*forget that entity/);
    await site.run(site.of(parcels).forget('p'));
    await retry();
    expect([await halted(), (await parcel()).parent]).toEqual([undefined, 'orders/o']);
  });

  test('sends a forwarded cancel again when `retry` creates the child', async () => {
    const shipping = { entry: sendTo('ship', CANCEL) };
    const { site, orders, fix, retry, parcel } = await shop({ cancel: CANCEL, shipping });
    await site.create(orders, 'o');
    fix();
    await retry();
    expect((await parcel()).context).toEqual({ cancels: 1 });
  });

  test('passes the error to an `onError` that a later deploy has added', async () => {
    const { site, orders, parcels, orderOf, fix, retry, parcel } = await shop();
    await site.create(orders, 'o');
    fix();
    site.kinds = [orderOf('idle'), parcels];
    await site.crash();
    await retry();
    expect([(await site.snapshot(orders, 'o')).value, await parcel()]).toEqual(['idle', undefined]);
  });

  test('leaves neither a child nor a dead letter after `resolve`', async () => {
    const { site, orders, fix, halted, parcel } = await shop();
    await site.create(orders, 'o');
    fix();
    await site.run(site.of(orders).resolve('o', 'ship', { output: null }));
    expect([await halted(), await parcel(), await site.letters()]).toEqual([
      undefined,
      undefined,
      [],
    ]);
  });

  test('leaves no dead letter if another step keeps it halted after `resolve`', async () => {
    const root = { invoke: { id: 'pay', src: 'pay' } };
    const { site, orders, halted, parcel } = await shop({ root });
    const resolve = (id: string) => site.run(site.of(orders).resolve('o', id, { output: null }));
    await site.create(orders, 'o');
    await resolve('ship');
    expect(await halted()).toContain('the step "pay" is unknown');
    await site.crash();
    await resolve('pay');
    expect([await halted(), await parcel()]).toEqual([undefined, undefined]);
    expect(await site.letters()).toEqual([]);
  });

  test('creates no child when it is forgotten', async () => {
    const { site, orders, fix, parcel } = await shop();
    await site.create(orders, 'o');
    fix();
    await site.run(site.of(orders).forget('o'));
    await site.sim.advance(20_000);
    expect(await parcel()).toBe(undefined);
  });
});

describe('a failed creation of a child that its parent no longer awaits', () => {
  const shipping = { after: { 0: 'idle' } };

  test.each([
    ['one store', () => ({})],
    ['two stores', () => ({ parcels: memoryStore() })],
  ])('is a dead letter that can be resent, with %s', async (_, stores) => {
    const { site, orders, parcels, fix, parcel } = await shop({ shipping, stores: stores() });
    await site.create(orders, 'o');
    expect(await site.letters()).toEqual(['parcels/p threw']);
    await site.run(site.of(parcels).resend({ key: 'p' }));
    expect(await site.letters()).toEqual(['parcels/p threw']);
    fix();
    await site.crash();
    await site.run(site.of(parcels).resend({ key: 'p' }));
    expect([(await parcel()).parent, await site.letters()]).toEqual(['orders/o', []]);
  });

  test('is only logged if the parent has cancelled the child', async () => {
    const { site, orders } = await shop({ shipping, cancel: CANCEL });
    await site.create(orders, 'o');
    expect(await site.letters()).toEqual([]);
    expect(site.troubles).toEqual([expect.stringMatching(/was not created: parcels\/p refuses/)]);
  });
});
