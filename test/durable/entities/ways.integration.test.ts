/**
 * The recent transitions that the inventory shows for an entity that sleeps, moves, fails and
 * halts.
 */
import { expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { ASKER, Service } from './service.ts';

interface OrderEvent {
  readonly type: 'pay' | 'fill' | 'decline' | 'again' | 'break' | 'ship';
}

async function shop() {
  let hasPaper = false;
  const box = setup({}).createMachine({
    ...{ id: 'box', initial: 'empty' },
    states: { empty: { on: { fill: 'full' } }, full: {} },
  });
  const order = setup({
    types: { events: {} as OrderEvent },
    actors: { box },
    actions: {
      fill: ({ self }) => Object(self.getSnapshot()).children.box.send({ type: 'fill' }),
      print: () => {
        if (!hasPaper) throw new Error('out of paper');
      },
      break: assign(() => {
        throw new Error('broken');
      }),
    },
  }).createMachine({
    ...{ id: 'order', initial: 'open', invoke: { src: 'box', id: 'box' } },
    on: { fill: { actions: 'fill' }, break: { actions: 'break' } },
    states: {
      open: { on: { pay: 'paid' } },
      paid: { on: { decline: 'declined', ship: 'shipping' } },
      declined: { on: { again: 'open' } },
      shipping: { after: { 1000: { target: 'sent', actions: 'print' } } },
      sent: {},
    },
  });
  const service = await Service.start({ kinds: () => [{ name: 'orders', machine: order }] });
  const { simulation } = service;
  const orders = service.of<typeof order>('orders');
  const reader = new InventoryReader(simulation.node(ASKER).cluster);
  return {
    ...{ simulation, orders },
    addPaper: () => {
      hasPaper = true;
    },
    tell: async (...types: readonly OrderEvent['type'][]) => {
      for (const type of types) await simulation.settle(orders.get('a').ask({ type }));
    },
    /** The transitions of the order, and whether the list is complete. */
    way: async () => {
      const view = await simulation.settle(reader.show({ machine: 'entity:orders', key: 'a' }));
      const { steps = [], hasAllSteps, isAwake, halted, node, state } = view ?? {};
      const way = steps.map(({ event, state: then }) => `${event}: ${then}`);
      return { way, hasAllSteps, isAwake, halted, node, state };
    },
    /** How long the machine inside the order has been in its state. */
    boxAgeMs: async () => {
      const place = { machine: 'entity:orders/box', key: 'a/box' };
      const view = await simulation.settle(reader.show(place));
      return simulation.clock.wallNow() - (view?.since ?? Number.NaN);
    },
  };
}

const ASLEEP_MS = 120_000;

test('the list of transitions is complete until the entity sleeps, then marked incomplete', async () => {
  const { simulation, tell, way, boxAgeMs } = await shop();
  await tell('pay', 'fill', 'decline');
  const whole = ['xstate.init: open', 'pay: paid', 'fill: paid', 'decline: declined'];
  expect(await way()).toMatchObject({ way: whole, hasAllSteps: true, isAwake: true });
  await simulation.advance(ASLEEP_MS);
  const asleep = { way: [], hasAllSteps: false, isAwake: false, state: 'declined' };
  expect(await way()).toMatchObject(asleep);
  await tell('again');
  expect(await way()).toMatchObject({ way: [': declined', 'again: open'], hasAllSteps: false });
  // The time that the child has spent in its state includes the time for which the entity slept.
  expect(await boxAgeMs()).toBeGreaterThan(ASLEEP_MS / 2);
});

test('the list of transitions starts again, and is marked incomplete, after a move, an event that throws, or a halt', async () => {
  const { simulation, orders, tell, way, addPaper } = await shop();
  await tell('pay');
  const { node } = await way();
  const [name = ''] = node?.split('@') ?? [];
  await simulation.settle(simulation.node(name).cluster.stop());
  await tell('decline');
  const moved = await way();
  expect(moved).toMatchObject({ way: [': paid', 'decline: declined'], hasAllSteps: false });
  expect(moved.node).not.toBe(node);

  await expect(tell('break')).rejects.toThrow('threw');
  await tell('again');
  expect(await way()).toMatchObject({ way: [': declined', 'again: open'], hasAllSteps: false });

  await tell('pay', 'ship');
  await simulation.advance(5_000);
  const halted = { way: [], hasAllSteps: false, halted: 'out of paper', state: 'sent' };
  expect(await way()).toMatchObject(halted);
  addPaper();
  await simulation.settle(orders.retry('a'));
  await simulation.advance(5_000);
  expect(await way()).toMatchObject({ hasAllSteps: false, halted: null, state: 'sent' });
});
