import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type ConsoleOptions, consoleHandler } from '../../src/console/index.ts';
import type { Batch, Plan } from '../../src/console/protocol/actions.ts';
import type { Place } from '../../src/console/protocol/place.ts';
import type {
  InstanceView,
  LettersView,
  MachineView,
  Overview,
  RowPage,
  SearchView,
  Timeline,
} from '../../src/console/protocol/views.ts';
import { memoryStore } from '../../src/durable/index.ts';
import { createCluster, createGuest, type StoreClusterConfig } from '../../src/index.ts';
import { ADMIN, consoleOf } from './client.ts';
import { FRAUD_ERROR, openTeaShop, type TeaShop } from './tea-shop.ts';

const [orders, charges] = [{ machine: 'entity:orders' }, { machine: 'entity:charges' }];

async function ownShop(config: Partial<StoreClusterConfig> = {}): Promise<TeaShop> {
  const shop = await openTeaShop(config);
  onTestFinished(() => shop.cluster.stop());
  return shop;
}

describe('the read-only views of the console:', () => {
  let shop: TeaShop;
  let charge = '';
  beforeAll(async () => {
    shop = await openTeaShop();
    charge = await shop.block('a', { customer: '42' });
    await shop.place('b', { lines: [{ sku: 'cup', quantity: 1, cents: 99_000, isGift: false }] });
    await (await shop.place('c', { lines: [] })).ask({ type: 'cancel' });
  });
  afterAll(() => shop.cluster.stop());

  test('the overview groups halts by cause, and links to the entities with that cause', async () => {
    const { problems } = await consoleOf(shop.cluster).view<Overview>('overview');
    expect(problems).toMatchObject([
      {
        title: `charges: 1 halted: ${FRAUD_ERROR}`,
        place: { ...charges, status: 'halted', cause: FRAUD_ERROR },
      },
      { title: 'orders: 1 blocked', place: { machine: 'entity:orders', status: 'blocked' } },
    ]);
  });

  test('the overview and the page of a kind mark the states that have halted or blocked entities', async () => {
    const { view } = consoleOf(shop.cluster);
    const marksOf = ({ states }: Overview['machines'][number]) =>
      states.flatMap(({ path, obstacle }) => (obstacle ? `${path} ${obstacle}` : []));
    const { machines } = await view<Overview>('overview');
    expect(machines.flatMap(marksOf).sort()).toEqual([
      'capturing halted',
      'payment.charging blocked',
    ]);
    expect(marksOf(await view<MachineView>('machine', orders))).toEqual([
      'payment.charging blocked',
    ]);
    const user = { ...ADMIN, kinds: ['orders'] };
    expect(marksOf(await view<MachineView>('machine', orders, user))).toEqual([
      'payment.charging blocked',
    ]);
  });

  test('an order names the halted child that blocks it, and the child names its parent', async () => {
    const { view } = consoleOf(shop.cluster);
    expect(await view('instance', { ...orders, key: 'a' })).toMatchObject({
      status: 'active',
      blocker: { kind: 'charges', key: charge, error: FRAUD_ERROR },
      work: [{ id: 'charge', awaited: { state: 'capturing', halted: FRAUD_ERROR } }],
      delays: [{ label: 'after 7 d', target: 'cancelled' }],
      events: [{ type: 'cancel', target: 'cancelled' }],
    });
    expect(await view('instance', { ...charges, key: charge })).toMatchObject({
      status: 'halted',
      parent: { kind: 'orders', key: 'a' },
      work: [{ id: 'capture', status: 'halted', idempotencyKey: expect.any(String) }],
      notes: [{ type: 'halted', error: FRAUD_ERROR }],
    });
  });

  test('a user who may not see the kind of a blocking entity is shown neither its name nor its state', async () => {
    const user = { ...ADMIN, kinds: ['orders'] };
    expect(
      await consoleOf(shop.cluster).view('instance', { ...orders, key: 'a' }, user),
    ).toMatchObject({
      blocker: { kind: null },
      work: [{ awaited: { link: { kind: null }, state: null, halted: null } }],
    });
  });

  test.each<[Place, string]>([
    [{}, 'a b c'],
    [{ descending: '1' }, 'c b a'],
    [{ sort: 'total' }, 'c a b'],
    [{ sort: 'total', descending: '1', status: 'active' }, 'b a'],
    [{ status: 'done' }, 'c'],
    [{ state: 'order.payment' }, 'a b'],
    [{ state: 'order.payment.open', sort: '@key' }, 'b'],
    [{ field: 'customer', value: '42' }, 'a'],
    [{ field: 'customer', value: 'grace', state: 'order.cancelled' }, 'c'],
    [{ older: '3600000' }, ''],
  ])('the table of entities with the filter %j lists the keys %j', async (filter, keys) => {
    const { page } = await consoleOf(shop.cluster).view<MachineView>('machine', {
      ...orders,
      ...filter,
    });
    expect((page as RowPage).rows.map(({ key }) => key).join(' ')).toBe(keys);
  });

  test("a filter on an unknown field fails with an explanation, while the rest of the kind's page is still returned", async () => {
    const place = { ...orders, field: 'colour', value: 'red' };
    expect(await consoleOf(shop.cluster).view('machine', place)).toMatchObject({
      ...{ total: 3, fields: ['customer'], sorts: [{ name: 'total', within: null }] },
      page: { failure: expect.stringContaining('colour') },
    });
  });

  test.each([
    [' a ', ['entity:orders key a, blocked']],
    ['orders/b', ['entity:orders key b']],
    ['grace', ['entity:orders customer b', 'entity:orders customer c']],
    ['nobody', []],
  ])('the search for %j finds %j', async (q, expected) => {
    const { groups, failures } = await consoleOf(shop.cluster).view<SearchView>('search', { q });
    const whole = groups.filter(({ prefix }) => prefix === undefined);
    const found = whole.flatMap(({ machine, field, rows }) =>
      rows.map(
        ({ key, blocker }) => `${machine} ${field ?? 'key'} ${key}${blocker ? ', blocked' : ''}`,
      ),
    );
    expect([found, failures]).toEqual([expected, []]);
  });

  test.each([
    { ...orders, key: 'none' },
    { machine: 'entity:none', key: 'a' },
  ])('the page of the nonexistent entity %j reports `isMissing`', async (place) => {
    const view = await consoleOf(shop.cluster).view('instance', place);
    expect(view).toEqual({ isMissing: true });
  });

  test('a poll of an unchanged view gets status 304 without a body', async () => {
    const { send } = consoleOf(shop.cluster);
    const place = { ...orders, key: 'c' };
    const etag = (await send('/api/instance', { place })).headers.get('etag') ?? '';
    const again = await send('/api/instance', { place, headers: { 'if-none-match': etag } });
    expect([again.status, await again.text()]).toEqual([304, '']);
  });

  test('a page loads only its own script and style', async () => {
    const { send, handler } = consoleOf(shop.cluster);
    const page = await send('/entities/orders/a', { headers: { 'sec-fetch-site': 'cross-site' } });
    const policy = page.headers.get('content-security-policy');
    expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
    expect(policy).toContain("frame-ancestors 'none'");
    expect(policy).not.toContain('unsafe');
    const links = [...(await page.text()).matchAll(/(?:href|src)="(?!data:)([^"]+)"/g)];
    const loaded = links.map(async ([, path]) => {
      const { headers } = await handler(new Request(`http://shop.test${path}`), ADMIN);
      return `${headers.get('content-type')}; ${headers.get('cache-control')}`;
    });
    expect(await Promise.all(loaded)).toEqual([
      'text/css; charset=utf-8; private, max-age=31536000, immutable',
      'text/javascript; charset=utf-8; private, max-age=31536000, immutable',
    ]);
  });

  test('the script includes the licence of Preact, and the stylesheet includes the licence of the font', async () => {
    const load = async (path: string) => (await consoleOf(shop.cluster).send(path)).text();
    expect(await load('/assets/script')).toMatch(/^\/\*! Includes Preact\.\nThe MIT License/);
    expect(await load('/assets/style')).toContain('SIL OPEN FONT LICENSE');
  });

  test.each<Place>([
    { after: '[0,"a' },
    { after: '5' },
    { after: '[0,"a"]', state: 'order.payment' },
  ])(
    'the invalid cursor in %j gets status 400 with a message that names `after`',
    async (filter) => {
      const place = { ...orders, ...filter };
      const response = await consoleOf(shop.cluster).send('/api/keys', { place });
      expect([response.status, await response.text()]).toEqual([
        400,
        expect.stringContaining('after must be a cursor of this list'),
      ]);
    },
  );

  test.each(['/none', '/api/none', '/api/constructor', '/entities/%E0%A4%A', '/assets/x'])(
    'the unknown path %s gets status 404',
    async (path) => {
      expect((await consoleOf(shop.cluster).send(path)).status).toBe(404);
    },
  );

  test('a path outside `basePath`, as after a proxy has stripped it, gets a 404 that explains this', async () => {
    const response = await consoleOf(shop.cluster).handler(new Request('http://x/opsx'), ADMIN);
    expect([response.status, await response.text()]).toEqual([
      404,
      'the console has the basePath /ops, and this path is outside it\n',
    ]);
  });
});

test('the console reads a long history in pages, with the chart edges of each transition', async () => {
  const { cluster, shipments } = await ownShop();
  const shipment = await shipments.create('s');
  await shipment.ask({ type: 'dispatch' });
  await Promise.all(Array.from({ length: 118 }, (_, hub) => shipment.ask({ type: 'scan', hub })));
  const { view, api } = consoleOf(cluster);
  const place = { machine: 'entity:shipments', key: 's' };
  const { timeline } = await view<InstanceView>('instance', place);
  expect([timeline.transitions.length, timeline.hasEarlier]).toEqual([50, true]);
  expect(timeline.transitions.at(-1)).toMatchObject({
    seq: 120,
    label: 'scan',
    data: { hub: 117 },
  });
  const earlier = await api<Timeline>('history', { ...place, after: '71' });
  expect([earlier.transitions.length, earlier.hasEarlier]).toEqual([70, false]);
  expect(earlier.transitions.slice(0, 2)).toMatchObject([
    { label: 'created', active: ['shipment.packing'], edges: [] },
    { label: 'dispatch', active: ['shipment.inTransit'], edges: [0] },
  ]);
});

test("the console's table finds the one entity with a given halt cause among many other halted entities", async () => {
  const shop = await ownShop();
  await shop.haltCharges(Array.from({ length: 30 }, (_, n) => `c-${n}`));
  await shop.haltCharges(['rare'], 'leaks');
  const place = { ...charges, cause: '401 for' };
  expect(await consoleOf(shop.cluster).view('machine', place)).toMatchObject({
    page: { rows: [{ key: 'rare' }], next: null },
  });
});

test('the console refuses to sort by a secret field, since the page cursors would reveal its values', async () => {
  const { view, api } = consoleOf((await ownShop({ secretNames: ['total'] })).cluster);
  const [place, message] = [
    { ...orders, sort: 'total' },
    'the values of the sort total are hidden',
  ];
  expect(await view('machine', place)).toMatchObject({ sorts: [], page: { failure: message } });
  expect(await api('keys', place)).toEqual({ error: { message } });
});

test('the console hides secrets in the `by` field of events and dead letters, as `chartmesh show` does', async () => {
  const shop = await ownShop();
  const order = await shop.place('a');
  await shop.misdeliver('a', 'hook gateCode=4711');
  await order.ask({ type: 'cancel' }, { by: 'hook gateCode=4711' });
  const { view } = consoleOf(shop.cluster);
  const { timeline, letters } = await view<InstanceView>('instance', { ...orders, key: 'a' });
  expect([timeline.transitions.at(-1)?.by, letters[0]?.by]).toEqual([
    'hook gateCode=[hidden]',
    'hook gateCode=[hidden]',
  ]);
});

test('viewing a passivated entity in the console does not load it into memory', async () => {
  const store = memoryStore();
  const first = await openTeaShop({ store });
  await first.place('asleep');
  await first.cluster.stop();
  const { cluster } = await ownShop({ store });
  const { view } = consoleOf(cluster);
  await view('machine', orders);
  await view('search', { q: 'asleep' });
  expect(await view('instance', { ...orders, key: 'asleep' })).toMatchObject({ status: 'active' });
  expect(await consoleOf(cluster).view('cluster')).toMatchObject({ nodes: [{ instances: 0 }] });
});

describe('the actions of the console:', () => {
  test('an event that is submitted twice runs once, and the history names the user', async () => {
    const shop = await ownShop();
    const shipment = await shop.shipments.create('s');
    await shipment.ask({ type: 'dispatch' });
    const { api } = consoleOf(shop.cluster);
    const sent = { body: { event: { type: 'scan' }, once: 'k' } };
    for (const _ of [1, 2]) await api('send', { machine: 'entity:shipments', key: 's' }, sent);
    expect((await shipment.history()).map(({ by }) => by)).toEqual([null, null, 'ada']);
  });

  test('a halted entity is cancelled by a retry with an event', async () => {
    const shop = await ownShop();
    await shop.haltCharges(['c']);
    const body = { event: { type: 'cancel' } };
    await consoleOf(shop.cluster).api('retry', { ...charges, key: 'c' }, { body });
    expect((await shop.charges.get('c').snapshot())?.value).toBe('voided');
  });

  test('a step is resolved only under the idempotency key that the user has seen', async () => {
    const shop = await ownShop();
    await shop.haltCharges(['c']);
    const body = { step: 'capture', idempotencyKey: 'another', output: { isPaid: true } };
    expect(
      await consoleOf(shop.cluster).api('resolve', { ...charges, key: 'c' }, { body }),
    ).toEqual({
      noEffect: 'The step with this idempotency key has already ended.',
    });
    expect((await shop.charges.get('c').snapshot())?.halted).toBe(FRAUD_ERROR);
  });

  test('a repair applies only the plan that the user has seen', async () => {
    const shop = await ownShop();
    await shop.haltCharges(['c']);
    const { api } = consoleOf(shop.cluster);
    const [place, changes] = [{ ...charges, key: 'c' }, { provider: 'up' }];
    const plan = await api<Plan>('repair-plan', place, { body: { changes } });
    expect(plan.differences[0]).toEqual({ path: 'context.provider', from: 'down', to: 'up' });
    const repair = (stamp: string) =>
      api('repair', place, { body: { changes, inputs: {}, newKeys: [], stamp } });
    expect(await repair('older')).toEqual({
      noEffect: 'The entity has changed since this plan was made, so it was left alone.',
    });
    expect(await repair(plan.stamp)).toEqual({ fate: 'wentOn' });
    expect(await shop.charges.get('c').result()).toEqual({ isPaid: true });
  });

  test('a bulk action affects only the entities that were listed for confirmation and still match the filter', async () => {
    const shop = await ownShop();
    await shop.haltCharges(['counted', 'recovered']);
    await shop.haltCharges(['other cause'], 'leaks');
    const { api, logged } = consoleOf(shop.cluster);
    const place = { ...charges, cause: FRAUD_ERROR };
    const { after, keys } = await api<Batch>('keys', place);
    await shop.haltCharges(['late']);
    await shop.charges.retry('recovered', { event: { type: 'cancel' } });
    expect(await api('forget-many', place, { body: { after, keys } })).toMatchObject({
      ...{ done: 1, unmatched: 1, failed: 0 },
    });
    const left = (await shop.charges.list()).map(({ key }) => key);
    expect(left).toEqual(['late', 'other cause', 'recovered']);
    expect(logged).toMatchObject([{ user: 'ada', kind: 'charges', keys, done: 1 }]);
  });

  test('a malformed request body is refused with the name of the invalid field', async () => {
    const { api } = consoleOf((await ownShop()).cluster);
    expect(
      await api('send', { ...orders, key: 'a' }, { body: { event: 'pay', once: 'k' } }),
    ).toEqual({
      error: { message: 'the request has an invalid event' },
    });
  });

  test('a console on a guest can read with secrets hidden, and an action fails with a hint about `guestsMayManage`', async () => {
    const shop = await ownShop();
    await shop.haltCharges(['c'], 'leaks');
    const guest = await createGuest({ seeds: [shop.cluster.getLocalNodeId()] });
    onTestFinished(() => guest.stop());
    const { api, view } = consoleOf(guest);
    expect(await view('machine', charges)).toMatchObject({
      page: { rows: [{ key: 'c', halted: '401 for [hidden], gateCode=[hidden]' }] },
    });
    expect(await api('retry', { ...charges, key: 'c' }, { body: {} })).toMatchObject({
      error: {
        hint: 'The console is connected as a guest, which may not manage entities: start the nodes with guestsMayManage.',
      },
    });
  });
});

describe('the options of `consoleHandler`:', () => {
  const valid = { basePath: '/ops', user: () => null };

  test.each([
    [{ user: undefined }, 'user must be a function that returns the user, or null'],
    [{ basePath: 'ops' }, "basePath must be a path such as '/ops'"],
    [{ basePath: '/"><script>' }, "basePath must be a path such as '/ops'"],
    [{ basePath: '//other.test' }, "basePath must be a path such as '/ops'"],
    [{ logger: {} }, 'logger must be an object with the methods info and error'],
    [{ users: () => null }, 'users'],
  ])('the invalid value %j is refused', (changes, text) => {
    const options = { ...valid, ...changes } as ConsoleOptions;
    expect(() => consoleHandler(createCluster(), options)).toThrow(text);
  });

  test.each([
    [() => true, 'an object whose id is a string'],
    [() => ({ id: 'ada' }), '`may`, an array of rights'],
    [() => ({ id: 'ada', may: ['all'] }), 'rights among retry, resolve'],
    [() => ({ id: 'ada', may: [], kinds: 'orders' }), '`kinds` as an array'],
    [() => ({ id: 'ada', may: [], kinds: null }), '`kinds` as an array'],
    [() => Promise.reject(new Error('no session store')), 'no session store'],
  ])(
    'the faulty `user` function %s causes status 500, and only the log says why',
    async (user, text) => {
      const error = vi.fn();
      const options = { ...valid, user, logger: { info() {}, error } } as ConsoleOptions;
      const response = await consoleHandler(createCluster(), options)(new Request('http://x/ops'));
      expect([response.status, await response.text()]).toEqual([
        500,
        'the console cannot identify you: the log of the server says why\n',
      ]);
      expect(error.mock.calls[0]?.[0].error).toContain(text);
    },
  );

  test('a handler whose cluster has not started answers 503, and says to start it', async () => {
    const response = await consoleOf(createCluster()).send('/api/overview');
    expect([response.status, await response.json()]).toEqual([
      503,
      { error: { message: 'Cluster is not running: call Cluster.start() first' } },
    ]);
  });

  test('an audit record goes to standard error if an asynchronous `logger` rejects', async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const fail = () => Promise.reject(new Error('the audit table is locked'));
    const options = { ...valid, user: () => ADMIN, logger: { info: fail, error: fail } };
    await consoleHandler(createCluster(), options)(new Request('http://x/ops/api/reveal'));
    await expect.poll(() => write.mock.calls[0]?.[0]).toContain('"action":"reveal"');
  });

  test('without a `logger`, an action is logged as one line on standard error, with control characters escaped', async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const handler = consoleHandler(createCluster(), {
      ...valid,
      user: () => ({ id: 'bob', may: [] }),
    });
    const init = { method: 'POST', body: '{}', headers: { 'content-type': 'application/json' } };
    await handler(
      new Request('http://x/ops/api/forget?machine=entity:orders&key=a%0A%C2%9B', init),
    );
    expect(write.mock.calls.map(([line]) => line)).toEqual([
      'chartmesh: console action {"type":"console.action","user":"bob","action":"forget","kind":"orders","key":"a\\n\\u009b","outcome":"failed","error":"you do not have the right \\"forget\\""}\n',
    ]);
  });
});

test('the console explains in words why a dead letter was refused', async () => {
  const shop = await ownShop();
  await shop.misdeliver('nobody');
  const { letters } = await consoleOf(shop.cluster).view<LettersView>('dead-letters', orders);
  expect(letters).toMatchObject([
    { reason: 'not_found', error: expect.stringContaining('no entity has this key') },
  ]);
});
