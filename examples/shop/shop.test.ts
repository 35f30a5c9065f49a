/** The machines of the shop on simulated nodes, with a virtual clock and without a database. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { entities } from 'chartmesh/durable';
import { createSimulation } from 'chartmesh/testing';
import { orderKind, showKind } from './kinds.ts';
import { services } from './services.ts';

const MINUTE_MS = 60_000;

/** n1 only asks. Ann has ordered two of three seats. The provider fails twice, and then works. */
async function openShop(t: TestContext) {
  const calls: { path: string; key: string }[] = [];
  t.mock.method(services, 'call', async (path: string, key: string) => {
    if (calls.push({ path, key }) <= 2) throw new Error('The provider is away');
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
  const place = async (id: string, customer: string) => {
    const order = await sim.settle(orders.create(id, { id, customer, show: 'gig', seats: 2 }));
    await sim.advance(1_000);
    return order;
  };
  const seats = async () => {
    const { held, sold } = (await sim.settle(shows.get('gig').snapshot()))?.context ?? {};
    return { held, sold };
  };
  await sim.settle(shows.create('gig', { capacity: 3, centsPerSeat: 500 }));
  return { sim, orders, calls, place, seats, order: await place('o-1', 'ann') };
}

test('an order is charged under one key, although the provider fails and all nodes die', async (t) => {
  const { sim, orders, order, calls, seats } = await openShop(t);
  await sim.settle(order.ask({ type: 'pay' }, { by: 'ann' }));
  sim.kill(['n2', 'n3']);
  sim.start(['n2', 'n3']);
  await sim.advance(30_000);
  await sim.settle(order.post({ type: 'settled', ok: true }, { by: 'provider' }));
  await sim.advance(1_000);

  assert.equal(calls.length, 3);
  assert.equal(new Set(calls.map(({ key }) => key)).size, 1);
  assert.deepEqual(await seats(), { held: {}, sold: { 'o-1': 2 } });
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

test('held seats are not sold twice, and are free again when nobody pays', async (t) => {
  const { sim, order, calls, place, seats } = await openShop(t);
  const late = await place('o-2', 'ben');
  assert.equal((await sim.settle(late.snapshot()))?.value, 'unavailable');
  await sim.skip(16 * MINUTE_MS);

  assert.deepEqual([...new Set(calls.map(({ path }) => path))], ['/remind']);
  assert.equal((await sim.settle(order.snapshot()))?.value, 'cancelled');
  assert.deepEqual(await seats(), { held: {}, sold: {} });
});
