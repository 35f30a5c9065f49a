import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { NotKnownError } from '../../../src/cli/inventory/not-known.ts';
import type { ClusterCounts, Source } from '../../../src/cli/page/source.ts';
import { ask, events, serve } from './serving.ts';
import { A, B, countsOf, inState, instance, machine, row, standIn } from './stand-in.ts';

test('the page needs no other server', async () => {
  const address = await serve();
  const { text, headers } = await ask(address);
  expect(headers['content-type']).toBe('text/html; charset=utf-8');
  const parts = [...text.matchAll(/(?:href|src)="([^"#]+)"/g)].map(([, part = '']) => part);
  const own = parts.filter((part) => !part.startsWith('data:'));
  expect(own).toContain('plex.woff2');
  for (const part of own) expect((await ask(address + part)).status, part).toBe(200);
  const script = (await ask(`${address}page.js`)).text;
  for (const [, part = ''] of script.matchAll(/from '\.\/([^']+)'/g)) {
    expect((await ask(address + part)).headers['content-type'], part).toContain('javascript');
  }
});

test.each(['plex-license.txt', 'charts.json', '../serve.ts', '/', 'constructor', 'live/x'])(
  'there is no page %s',
  async (path) => {
    const address = await serve();
    expect((await ask(address, { path: `/${path}` })).status).toBe(404);
  },
);

test('a stream sends the full state first, and then the changes', { tags: 'slow' }, async () => {
  let open = 2;
  const counts = async () => {
    open += 1;
    return countsOf([machine('entity:orders', { 'order.open': inState(open) })]);
  };
  const address = await serve({ source: standIn({ counts }) });
  const [first, second] = await events(`${address}live?machine=entity%3Aorders`, 2);
  expect(first).toMatchObject([
    'whole',
    { chart: 'hash of entity:orders', 'state:order.open': [3, 1_000, 0, null] },
  ]);
  expect(first?.[1]).toHaveProperty('nav.machines', [['entity:orders', 'orders', 3, false]]);
  expect(second).toMatchObject(['changes', { 'state:order.open': [4, 1_000, 0, null] }]);
  expect(second?.[1]).not.toHaveProperty('chart');
});

test('a page without viewers sends no requests to the cluster', async () => {
  let asked = 0;
  const counts = async () => {
    asked += 1;
    return countsOf([]);
  };
  const address = await serve({ source: standIn({ counts }) });
  await ask(address);
  expect(asked).toBe(0);
  await events(`${address}live`, 1);
  expect(asked).toBe(1);
});

test('an instance is found by its id, alone or prefixed with its kind', async () => {
  const rows = [instance({ machine: 'entity:bills', node: B }), instance()];
  const carts = [A, B].map((node) => ({ machine: 'actor:cart', key: '16', node }));
  rows.push(...carts.map(instance));
  const find: Source['find'] = async (text, { machines } = {}) =>
    rows.filter(({ key, machine: of }) => key === text && (!machines || machines.includes(of)));
  const address = await serve({ source: standIn({ find }) });
  const placeOf = async (id: string) => {
    const { status, text } = await ask(`${address}find?id=${encodeURIComponent(id)}`);
    return status === 200 ? JSON.parse(text) : status;
  };
  expect(await placeOf(' o-17 ')).toEqual({ machine: 'entity:bills', key: 'o-17', node: B });
  expect(await placeOf('orders/o-17')).toEqual({ machine: 'entity:orders', key: 'o-17', node: A });
  expect([await placeOf('cart 16'), await placeOf('cart/16@b')]).toEqual(carts);
  expect(await placeOf('o-18')).toBe(404);
  expect(await placeOf('')).toBe(404);
});

test('an instance has human-readable names, and is marked as missing when it has ended', async () => {
  const counts = async () => countsOf([machine('entity:orders', { 'order.open': inState(1) })]);
  const show = async ({ key }: { key: string }) => (key === 'o-17' ? instance() : undefined);
  const address = await serve({ source: standIn({ counts, show }) });
  const live = `${address}live?machine=entity%3Aorders&key=`;
  expect(await events(`${live}o-17`, 1)).toMatchObject([
    ['whole', { one: { title: 'o-17', node: 'a', states: { 'order.open': 1_000 } } }],
  ]);
  expect(await events(`${live}o-18`, 1)).toMatchObject([
    ['whole', { one: { title: 'o-18', isMissing: true } }],
  ]);
});

test('whether an instance has ended is unknown while a node is silent', async () => {
  const counts = async (): Promise<ClusterCounts> => {
    const orders = machine('entity:orders', { 'order.open': inState(1) });
    const { machines, nodes } = countsOf([orders]);
    return { machines, nodes: [...nodes, { node: B, machines: null, problem: 'frozen' }] };
  };
  const silent = async () => {
    throw new NotKnownError('o-18', [B]);
  };
  const address = await serve({ source: standIn({ counts, show: silent, find: silent }) });
  expect(await events(`${address}live?machine=entity%3Aorders&key=o-18`, 1)).toMatchObject([
    ['whole', { one: { title: 'o-18', isMissing: true, silent: ['b'] } }],
  ]);
  expect(await events(`${address}live?machine=actor%3Acart`, 1)).toMatchObject([
    ['whole', { absent: ['b'] }],
  ]);
  expect(await ask(`${address}find?id=o-18`)).toMatchObject({
    ...{ status: 503, text: `cannot determine whether o-18 exists: no answer from ${B}` },
  });
});

test('an actor is looked up only on its own node, but an entity on any node', async () => {
  const asked: unknown[] = [];
  const cart = machine('actor:cart', { 'cart.open': inState(1) });
  const orders = machine('entity:orders', { 'order.open': inState(1) });
  const show = async ({ node }: { readonly node?: string | undefined }) => {
    asked.push(node);
    return undefined;
  };
  const source = standIn({ counts: async () => countsOf([cart, orders]), show });
  const address = await serve({ source });
  const live = (kind: string) =>
    `${address}live?machine=${encodeURIComponent(kind)}&key=5&node=${B}`;
  // The node is gone, and another one may have an actor of this number.
  await events(live('actor:cart'), 1);
  await events(live('entity:orders'), 1);
  expect(asked).toEqual([B, undefined]);
});

test('a chart lists its halted instances with their errors', async () => {
  const orders = machine('entity:orders', { 'order.open': inState(9) }, { halted: 1 });
  const list = async ({ isHalted }: { isHalted?: boolean | undefined }) => ({
    ...{ rows: isHalted ? [row({ halted: 'out of paper' })] : [], next: null },
  });
  const address = await serve({
    source: standIn({ counts: async () => countsOf([orders]), list }),
  });
  expect(await events(`${address}live?machine=entity%3Aorders`, 1)).toMatchObject([
    ['whole', { size: [9, 1, 0, 1], halted: [['o-17', 'a', 1_000, 'o-17', A, 'out of paper']] }],
  ]);
});

test('a port that is in use is an error if it was requested explicitly', async () => {
  const other = createServer();
  const port = await new Promise<number>((resolve) => {
    other.listen(0, '127.0.0.1', () =>
      resolve(Number(Reflect.get(Object(other.address()), 'port'))),
    );
  });
  onTestFinished(() => void other.close());
  await expect(serve({ port })).rejects.toMatchObject({
    ...{ code: 'PAGE_ADDRESS', message: `The page cannot listen at 127.0.0.1, port ${port}` },
  });
});
