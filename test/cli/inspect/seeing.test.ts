/** Problems, histories, dead letters and fields: through the nodes, and from the store alone. */
import { expect, test } from 'vitest';
import { troublesIn } from '../../../src/cli/selection/troubles.ts';
import { searchesFor } from '../../../src/cli/selection/where.ts';
import { shopOn } from './seeing.fixtures.ts';

test("the report of a kind's problems has one line per problem, and none for a feed that keeps up", () => {
  const feeds = [
    { name: 'mail', waiting: 9, heldUp: 0, since: 0 },
    { name: 'search', waiting: 1, heldUp: 0, since: 599_000 },
  ];
  const counts = { halted: 0, unreadable: 2, deadLetters: 3, late: 4, oldVersions: 1_200 };
  const total = {
    machine: 'entity:orders',
    chart: '',
    running: 0,
    ended: 0,
    edges: {},
    nodes: [],
    total: 5_000,
    halted: 2,
    shards: {},
    states: {
      'order.packing': { count: 8, stuck: 7, oldest: 0, usualMs: null, declaredMs: 30_000 },
    },
  };
  const trouble = { ...counts, feeds, causes: [], lateSince: 300_000 };
  expect(troublesIn([{ ...total, trouble }], 600_000).map(({ says }) => says)).toEqual([
    'orders: 2 unreadable',
    'orders: 3 in the dead letters',
    'orders: 4 with a delay or message that is overdue, by up to 5 min',
    'orders: 7 in order.packing for more than 30 s',
    'orders: 9 entries wait for the feed mail, the oldest for 10 min',
    'orders: 1,200 of old versions',
  ]);
  const remedyWith = (heldUp: number) => {
    const lagging = { ...trouble, feeds: [{ name: 'mail', waiting: 9, heldUp, since: 0 }] };
    const found = troublesIn([{ ...total, trouble: lagging }], 600_000);
    return found.find((each) => each.trouble === 'feed')?.remedy;
  };
  expect([remedyWith(0), remedyWith(3)]).toEqual([
    'Check its consumer. If the feed is no longer used, run: chartmesh drop-feed orders mail',
    'Its handler fails. The nodes that consume the feed log the error.',
  ]);
});

test('a `--where` value is searched as a string, and also as a number if it converts to one without loss', () => {
  expect(searchesFor(['a=17', 'b=007', 'c=1234567890123456789', 'd=x=y'])).toEqual([
    { a: '17', b: '007', c: '1234567890123456789', d: 'x=y' },
    { a: 17, b: '007', c: '1234567890123456789', d: 'x=y' },
  ]);
});

test('`resend` warns of dead letters for a finished entity', async () => {
  const { cli, orders } = await shopOn();
  const order = orders.get('late');
  await order.ask({ type: 'pay' });
  await expect.poll(() => order.snapshot()).toHaveProperty('value', 'paid');
  await order.ask({ type: 'ship' });
  await order.post({ type: 'pay' });
  await expect.poll(() => orders.deadLetters()).toHaveLength(1);
  expect(await cli('resend', 'orders', '--yes')).toMatchObject({
    code: 0,
    stdout: '1 of 1 dead letter sent again\n',
    stderr: expect.stringContaining('1 dead letter had been refused by a finished entity'),
  });
});
