/** Support finds entities by the beginning of a key, by their last change and by their version. */
import { expect, test } from 'vitest';
import type { Batch } from '../../../src/console/protocol/actions.ts';
import type { Place } from '../../../src/console/protocol/place.ts';
import type { ClusterView, MachineView, SearchView } from '../../../src/console/protocol/views.ts';
import { IndexedOrders, kindWith } from '../../durable/query/indexed-orders.ts';
import { consoleOf } from '../client.ts';

const machine = 'entity:orders';

function viewsOf(shop: IndexedOrders) {
  const open = () => consoleOf(shop.sim.node('n1').cluster);
  const view = <T>(route: string, place: Place) => shop.sim.settle(open().view<T>(route, place));
  const table = async (filters: Place) => {
    const { page, matches } = await view<MachineView>('machine', { machine, ...filters });
    if ('failure' in page) throw new Error(page.failure);
    return { keys: page.rows.map(({ key }) => key), count: matches?.count };
  };
  return { open, view, table };
}

const addAll = (shop: IndexedOrders, prefix: string, count: number) =>
  shop.sim.settle(
    Promise.all(Array.from({ length: count }, (_, n) => shop.orders().create(`${prefix}${n}`, {}))),
  );

test("the console's search and table find entities by a key prefix", async () => {
  const shop = await IndexedOrders.start(kindWith([]));
  await addAll(shop, 'eu-', 30);
  await addAll(shop, 'us-', 3);
  await shop.add('eu-done', {}, 'pay', 'close');
  const { open, view, table } = viewsOf(shop);
  const found = async (q: string) =>
    (await view<SearchView>('search', { q })).groups.map(({ prefix, rows, hasMore }) => [
      prefix,
      rows.length,
      hasMore,
    ]);
  expect(await found('us')).toEqual([['us', 3, false]]);
  expect(await found('orders/eu-')).toEqual([['eu-', 10, true]]);
  expect(await found('eu-1')).toEqual([
    [undefined, 1, false],
    ['eu-1', 10, false],
  ]);
  expect(await table({ prefix: 'eu-' })).toMatchObject({ keys: { length: 25 }, count: 31 });
  expect(await table({ prefix: 'eu-', status: 'active' })).toMatchObject({ count: 30 });
  expect(await table({})).toMatchObject({ count: 34 });
  const batch = await shop.sim.settle(open().api<Batch>('keys', { machine, prefix: 'eu-' }));
  expect(batch).toMatchObject({ keys: { length: 31 }, unfinished: 30 });
});

test('the filter `since` lists the entities whose state has changed since a given time', async () => {
  const shop = await IndexedOrders.start(kindWith([]));
  await addAll(shop, 'a-', 5);
  await shop.sim.advance(60_000);
  const since = `${Math.round(shop.sim.clock.wallNow())}`;
  await shop.ask('a-3', { type: 'pay' });
  await shop.sim.advance(1_000);
  await shop.ask('a-1', { type: 'remind' });
  const { table } = viewsOf(shop);
  expect(await table({ since })).toEqual({ keys: ['a-3', 'a-1'], count: 2 });
  expect(await table({ since, sort: '@key' })).toEqual({ keys: ['a-1', 'a-3'], count: 2 });
  await addAll(shop, 'b-', 30);
  expect(await table({ since })).toMatchObject({ count: 32 });
  await expect(table({ since: 'yesterday' })).rejects.toThrow('malformed');
});

test('during a deploy, the console shows which nodes and entities have which version of a kind', async () => {
  const shop = await IndexedOrders.start(kindWith([]), kindWith([]));
  await addAll(shop, 'a-', 3);
  await shop.sim.advance(5_000);
  await shop.deploy(kindWith([], { version: 2, migrate: { 1: {} } }));
  await shop.sim.advance(30_000);
  await shop.add('b-0', {});
  const { view, table } = viewsOf(shop);
  expect((await view<MachineView>('machine', { machine })).versions).toEqual([
    { version: 2, nodes: ['n1'] },
    { version: 1, nodes: ['n2'] },
  ]);
  expect((await view<ClusterView>('cluster', {})).nodes).toMatchObject([
    {
      release: expect.stringMatching(/^\d+\.\d+/),
      kinds: [{ kind: 'orders', version: 2, isOlder: false, differs: true }],
    },
    { kinds: [{ kind: 'orders', version: 1, isOlder: true }] },
  ]);
  expect(await table({ outdated: '1' })).toEqual({ keys: ['a-0', 'a-1', 'a-2'], count: 3 });
});
