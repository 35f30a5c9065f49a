import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { createGuest } from '../../../src/index.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { startPair } from '../../actors/actor-pair.ts';
import { virtualPair } from '../../api/virtual-nodes.ts';

const cart = setup({}).createMachine({
  ...{ id: 'cart', initial: 'empty' },
  states: { empty: { on: { add: 'full' } }, full: {} },
});

async function visited() {
  const { here, there } = await startPair();
  for (const { actors } of [here, there]) actors.behaviors.register('cart', cart);
  const guest = await createGuest({ seeds: here.id });
  onTestFinished(() => guest.stop());
  return { here, there, reader: new InventoryReader(guest) };
}

test('a guest counts the machines of all nodes, and reads each chart', async () => {
  const { here, there, reader } = await visited();
  const refs = await Promise.all(
    [here.id, here.id, there.id].map((on) => here.actors.spawn('cart', { on })),
  );
  refs[0]?.send({ type: 'add' });
  const counted = async () =>
    (await reader.counts()).machines.find(({ machine }) => machine === 'actor:cart');
  await expect.poll(counted).toMatchObject({
    ...{ running: 3, ended: 0, edges: { 0: 1 } },
    states: { 'cart.empty': { count: 2 }, 'cart.full': { count: 1 } },
    nodes: expect.arrayContaining([here.id, there.id]),
  });
  const total = await counted();
  const chart = total && (await reader.chart(total));
  expect(chart?.edges).toMatchObject([{ from: 'cart.empty', to: ['cart.full'], label: 'add' }]);
  expect(Math.abs((total?.states['cart.full']?.oldest ?? 0) - Date.now())).toBeLessThan(60_000);
});

test("the inventory also counts the nodes' own cluster, peer and seed statecharts", async () => {
  const { here, there, reader } = await visited();
  const { nodes, machines } = await reader.counts();
  expect(nodes.map(({ node }) => node).sort()).toEqual([here.id, there.id].sort());
  const named = new Map(machines.map((total) => [total.machine, total]));
  expect(named.get('node:cluster')?.states).toMatchObject({ 'cluster.running': { count: 2 } });
  expect(named.get('node:peer')?.states['peer.connected.alive']?.count).toBeGreaterThanOrEqual(2);
  expect(named.get('node:seed')?.states).toMatchObject({ 'seed.held': { count: 1 } });
});

test('a guest can read the events of each node from before it joined', async () => {
  const { here, there, reader } = await visited();
  const ups = (await reader.news()).filter(({ type }) => type === 'node.up');
  expect(ups.map(({ node, about }) => [node, about]).sort()).toEqual(
    [
      [here.id, there.id],
      [there.id, here.id],
    ].sort(),
  );
});

test('pages of instances on several nodes are one list, the oldest first', async () => {
  const { world, a, b } = await virtualPair();
  const reader = new InventoryReader(a.cluster);
  const soon = async <T>(promise: Promise<T>) => {
    await world.advance(10);
    return promise;
  };
  for (const { cluster } of [a, b]) cluster.actors.behaviors.register('cart', cart);
  const [here, there] = [a.cluster.getLocalNodeId(), b.cluster.getLocalNodeId()];
  const homes = [here, there, there, here, there];
  for (const on of homes) await soon(a.cluster.actors.spawn('cart', { on }));
  const pages: unknown[] = [];
  let after: string | undefined;
  do {
    const page = await soon(reader.list({ machine: 'actor:cart', limit: 2, after }));
    pages.push(page.rows.map(({ node }) => node));
    after = page.next ?? undefined;
  } while (after !== undefined);
  expect(pages).toEqual([[here, there], [there, here], [there]]);
  const peers = await soon(reader.list({ machine: 'node:peer', state: 'connected' }));
  expect(peers.rows.map(({ node, key }) => [node, key]).sort()).toEqual([
    [here, there],
    [there, here],
  ]);
  const seen = { machine: 'node:peer', key: here, node: there };
  expect(await soon(reader.show(seen))).toMatchObject({ ...seen, state: 'connected.alive' });
});
