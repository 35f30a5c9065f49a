/** The machines of the shop, with a virtual clock and without a database. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { entities } from 'chartmesh/durable';
import { createSimulation, testEntities } from 'chartmesh/testing';
import type { Extra } from './extras.ts';
import { orderKind, shipmentKind, showKind } from './kinds.ts';
import { services } from './services.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const GIG = { capacity: 3, centsPerSeat: 500 };
const ORDER = { id: 'o-1', customer: 'ann', show: 'gig', seats: 2 };

/** Ann has ordered two of three seats, and the extras. `calls` lists what the provider has done. */
async function openShop(t: TestContext, extras: Extra[] = []) {
  const calls: string[] = [];
  const carrier = { isAway: false };
  const { of, skip, dispose } = await testEntities({
    kinds: [orderKind, shipmentKind, showKind],
    steps: {
      charge: ({ input }) => void calls.push(`charge ${input.cents}`),
      refund: ({ input }) => void calls.push(`refund ${input.cents}`),
      remind: () => void calls.push('remind'),
      dispatch: ({ input }) => {
        if (carrier.isAway) throw new Error('The carrier is away');
        calls.push(`dispatch ${input.extra}`);
      },
    },
  });
  t.after(dispose);
  const [orders, shipments] = [of(orderKind), of(shipmentKind)];
  const show = await of(showKind).create('gig', GIG);
  const order = await orders.create('o-1', { ...ORDER, extras });
  const pay = async () => {
    await order.ask({ type: 'pay' });
    await order.post({ type: 'settled', ok: true });
  };
  const status = async () => {
    const state = await order.snapshot();
    return [state?.value, ...(state?.context.shipments ?? []).map((each) => each.status)];
  };
  const deadLetters = async () => [
    ...(await of(showKind).deadLetters()),
    ...(await orders.deadLetters()),
    ...(await shipments.deadLetters()),
  ];
  return { orders, shipments, show, order, calls, carrier, skip, pay, status, deadLetters };
}

test('held seats are not sold twice, and are free again when nobody pays', async (t) => {
  const { orders, show, calls, skip, status, deadLetters } = await openShop(t, ['programme']);
  const late = await orders.create('o-2', { ...ORDER, id: 'o-2', customer: 'ben' });
  assert.equal((await late.snapshot())?.value, 'unavailable');
  await skip(16 * MINUTE_MS);

  assert.deepEqual(calls, ['remind']);
  assert.deepEqual(await status(), ['cancelled', 'ordered']);
  assert.deepEqual((await show.snapshot())?.context, { ...GIG, held: {}, sold: {} });
  assert.deepEqual(await deadLetters(), []);
});

test('a paid order ships each extra when it is ready', async (t) => {
  const { calls, skip, pay, status, deadLetters } = await openShop(t, ['programme', 'vinyl']);
  await pay();
  assert.deepEqual(await status(), ['paid', 'shipped', 'open']);
  await skip(DAY_MS);

  assert.deepEqual(await status(), ['paid', 'shipped', 'shipped']);
  assert.deepEqual(calls, ['charge 5100', 'dispatch programme', 'dispatch vinyl']);
  assert.deepEqual(await deadLetters(), []);
});

test('a cancelled order stops its open shipments, and refunds all but the shipped', async (t) => {
  const shop = await openShop(t, ['programme', 'poster', 'vinyl']);
  await shop.pay();
  await shop.order.ask({ type: 'refund' });
  await shop.skip(2 * DAY_MS);

  assert.deepEqual(await shop.status(), ['refunded', 'shipped', 'cancelled', 'cancelled']);
  assert.deepEqual(shop.calls, ['charge 6600', 'dispatch programme', 'refund 5700']);
  assert.deepEqual(await shop.deadLetters(), []);
});

test('a refund waits for a parcel that is being dispatched', async (t) => {
  const shop = await openShop(t, ['programme']);
  shop.carrier.isAway = true;
  await shop.pay();
  await shop.order.ask({ type: 'refund' });
  assert.deepEqual(await shop.status(), ['cancelling', 'open']);
  shop.carrier.isAway = false;
  await shop.order.result();

  assert.deepEqual(shop.calls, ['charge 1900', 'dispatch programme', 'refund 1000']);
  assert.deepEqual(await shop.deadLetters(), []);
});

test('staff resolve a halted shipment, and its order continues', async (t) => {
  const shop = await openShop(t, ['programme']);
  shop.carrier.isAway = true;
  await shop.pay();
  await shop.skip(DAY_MS);
  await shop.order.ask({ type: 'refund' });
  const [halted] = await shop.shipments.list({ status: 'halted' });
  assert.ok(halted);
  await shop.shipments.resolve(halted.key, 'dispatch', { output: undefined }, { by: 'ada' });

  assert.deepEqual(await shop.status(), ['refunded', 'shipped']);
  assert.deepEqual(shop.calls, ['charge 1900', 'refund 1000']);
  assert.deepEqual(await shop.deadLetters(), []);
});

// Crashes need a simulated cluster. n1 only asks. The provider fails twice, and then works.
test('an order is charged under one key, although the provider fails and all nodes die', async (t) => {
  const keys: string[] = [];
  t.mock.method(services, 'call', async (_path: string, key: string) => {
    if (keys.push(key) <= 2) throw new Error('The provider is away');
  });
  const sim = createSimulation({
    seed: 1,
    nodes: 3,
    onStart: ({ name, cluster }) => {
      if (name === 'n1') return;
      entities(cluster, showKind);
      entities(cluster, orderKind);
    },
  });
  t.after(() => sim.dispose());
  sim.start();
  const { cluster } = sim.node('n1');
  const shows = entities<typeof showKind>(cluster, { name: 'shows' });
  const orders = entities<typeof orderKind>(cluster, { name: 'orders' });
  const show = await sim.settle(shows.create('gig', GIG));
  const order = await sim.settle(orders.create('o-1', ORDER));
  await sim.advance(1_000);
  await sim.settle(order.ask({ type: 'pay' }, { by: 'ann' }));
  sim.kill(['n2', 'n3']);
  sim.start(['n2', 'n3']);
  await sim.advance(30_000);
  await sim.settle(order.post({ type: 'settled', ok: true }, { by: 'provider' }));
  await sim.advance(1_000);

  assert.equal(keys.length, 3);
  assert.equal(new Set(keys).size, 1);
  assert.deepEqual((await sim.settle(show.snapshot()))?.context.sold, { 'o-1': 2 });
  assert.equal(await sim.settle(orders.count({ in: 'paid', where: { customer: 'ann' } })), 1);
  const history = await sim.settle(order.history());
  assert.deepEqual(
    history.flatMap(({ by, event }) =>
      event.type.startsWith('xstate.') ? [] : `${by} ${event.type}`,
    ),
    ['ann pay', 'provider settled'],
  );
  assert.deepEqual(
    history.flatMap(({ emitted }) => emitted),
    [{ type: 'sold', customer: 'ann', cents: 1_000 }],
  );
});
