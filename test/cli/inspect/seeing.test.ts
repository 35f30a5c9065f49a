/** Problems, histories, dead letters and fields: through the nodes, and from the store alone. */
import { expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { troublesIn } from '../../../src/cli/selection/troubles.ts';
import { searchesFor } from '../../../src/cli/selection/where.ts';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describeSqlite, newFile } from '../../support/sqlite.ts';
import { Provider } from '../shop.ts';

/** `o-1` has halted because of its currency, `o-2` is paid, and `o-3` is open. */
async function shopOn(store: EntityStore = memoryStore(), feeds: readonly string[] = []) {
  const node = await LocalNode.start({ nodeName: 'shop', store, guestsMayManage: true });
  const kind = {
    name: 'orders',
    machine: new Provider().machine,
    input: () => undefined,
    history: { keepMs: 3_600_000 },
  };
  const orders = entities(
    node.cluster,
    defineKind({
      ...kind,
      feeds,
      index: { currency: ({ context }) => context.currency, notes: ({ context }) => context.notes },
    }),
  );
  const env = { CHARTMESH_SEEDS: node.id, USER: 'ann' };
  const cli = (...args: readonly string[]) => callProgram(args, env);
  await orders.get('o-1').ask({ type: 'convert', currency: 'EURO', token: 'abc' }, { by: 'bob' });
  for (const key of ['o-1', 'o-2']) await orders.get(key).ask({ type: 'pay' });
  await orders.get('o-3').ask({ type: 'order:note' });
  await expect.poll(() => orders.get('o-1').snapshot()).toHaveProperty('halted');
  await expect.poll(() => orders.get('o-2').snapshot()).toHaveProperty('value', 'paid');
  return { node, kind, orders, cli };
}

const facts = (text: string) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
const cells = (text: string) =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => line.split(/ {2,}/));

test('`ls` and `doctor` report halted entities, and fail for them only with `--strict`', {
  tags: 'slow',
}, async () => {
  const { cli, node } = await shopOn();
  const remedy = 'Fix the cause, then run: chartmesh retry orders --halted';
  const stderr = `chartmesh: orders: 1 halted: no currency: EURO\n${remedy}\n`;
  expect(await cli('ls')).toMatchObject({ code: 0, stderr });
  const stdout = [
    'orders: 1 halted',
    '  1 by: no currency: EURO (orders/o-1)',
    `  ${remedy}`,
    '  If a retry cannot succeed, as after an `atMostOnce` call, end the step with `chartmesh resolve`, or cancel with `chartmesh retry --event`.',
    `no problem in the nodes; nodes that answer: ${node.id}\n`,
  ].join('\n');
  expect(await cli('doctor')).toEqual({ code: 0, stdout, stderr: '' });
  expect(await cli('doctor', '--strict')).toEqual({ code: 1, stdout, stderr: '' });
  expect((await cli('ls', '--strict')).code).toBe(1);
});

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
  // A node of an earlier release reports only how many are halted.
  expect(troublesIn([total], 0)[0]?.says).toBe('orders: 2 halted');
});

describeSqlite('the filter `--key-prefix`', () => {
  test('selects entities through the nodes, and from the store alone', {
    tags: 'slow',
  }, async () => {
    const file = newFile();
    const { cli, node, orders } = await shopOn(sqliteStore(file));
    await orders.get('p-1').ask({ type: 'order:note' });
    const ids = ({ stdout }: { stdout: string }) => facts(stdout).map(({ id }) => id);
    const list = ['ls', 'entities', '--json', '--key-prefix', 'o-'];
    expect(ids(await cli(...list))).toEqual(['orders/o-1', 'orders/o-2', 'orders/o-3']);
    expect(ids(await cli(...list, '--halted'))).toEqual(['orders/o-1']);
    expect((await cli('forget', 'orders', '--key-prefix', '')).stderr).toContain('is empty');
    expect((await cli('forget', 'orders', '--key-prefix', 'p')).stderr).toMatch(
      /^1 entity of orders will be erased.*\n1 of them is unfinished\n/,
    );
    await node.cluster.stop();
    const stored = await callProgram([...list, '--store', file], {});
    expect(ids(stored)).toEqual(['orders/o-1', 'orders/o-2', 'orders/o-3']);
  });
});

test('`show` and `ls` report entities stored with an old machine version, and `ls --strict` still exits with 0', {
  tags: 'slow',
}, async () => {
  const { cli, node, kind, orders } = await shopOn();
  await orders.forget('o-1');
  await orders.stop();
  await entities(node.cluster, defineKind({ ...kind, version: 2, migrate: { 1: {} } })).started;
  expect((await cli('show', 'orders/o-3')).stdout).toContain('\nstored with the old version 1\n');
  await expect
    .poll(() => cli('ls', '--strict'))
    .toMatchObject({
      code: 0,
      stderr: expect.stringContaining('orders: 2 of old versions\nRun `chartmesh migrate MODULE`'),
    });
});

test('`history` lists each transition with who caused it, including a repair', {
  tags: 'slow',
}, async () => {
  const { cli, orders } = await shopOn();
  await cli('repair', 'orders/o-1', '{"currency":"USD","token":"new"}', '--yes');
  await expect.poll(() => orders.get('o-1').snapshot()).toHaveProperty('value', 'paid');
  await cli('send', 'orders/o-1', 'ship');
  const rows = cells((await cli('history', 'orders/o-1')).stdout).map(([, , ...rest]) => rest);
  expect(rows).toEqual([
    ['event', 'state', 'by', 'with'],
    ['xstate.init', 'open', 'bob'],
    ['convert', 'open', 'bob', "{ currency: 'EURO', token: '[hidden]' }"],
    ['pay', 'charging'],
    ['(halted)', 'no currency: EURO'],
    [
      'chartmesh.repair',
      'charging',
      'chartmesh:ann',
      "{ changes: { currency: 'USD', token: '[hidden]' } }",
    ],
    ['xstate.done.actor.0.order.charging', 'paid', "{ actorId: '0.order.charging' }"],
    ['ship', 'sent', 'chartmesh:ann'],
  ]);
  expect((await cli('history', 'orders/o-9')).stderr).toContain('there is no entity "orders/o-9"');
});

test('`--where` selects by indexed fields, for lists and for actions', {
  tags: 'slow',
}, async () => {
  const { cli } = await shopOn();
  const found = async (...args: readonly string[]) =>
    facts((await cli('ls', 'entities', 'orders', '--json', ...args)).stdout).map(({ id }) => id);
  expect(await found('--where', 'currency=EUR')).toEqual(['orders/o-2', 'orders/o-3']);
  expect(await found('--where', 'currency=EUR', '--where', 'notes=0')).toEqual(['orders/o-2']);
  expect(await found('--where', 'notes=0', '--halted')).toEqual(['orders/o-1']);
  expect(await found('--where', 'notes=0', '--state', 'order.paid')).toEqual(['orders/o-2']);
  expect(await cli('ls', 'entities', 'orders', '--where', 'note=1')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('notes'),
  });
  await cli('forget', 'orders', '--where', 'notes=1', '--yes');
  expect(await found()).toEqual(expect.not.arrayContaining(['orders/o-3']));
  expect(await found()).toHaveLength(2);
});

test('a `--where` value is searched as a string, and also as a number if it converts to one without loss', () => {
  expect(searchesFor(['a=17', 'b=007', 'c=1234567890123456789', 'd=x=y'])).toEqual([
    { a: '17', b: '007', c: '1234567890123456789', d: 'x=y' },
    { a: 17, b: '007', c: '1234567890123456789', d: 'x=y' },
  ]);
});

test('`ls dead-letters`, `resend` and `discard` list, redeliver and delete dead letters', {
  tags: 'slow',
}, async () => {
  const { cli, node, orders } = await shopOn();
  const machine = createMachine({
    entry: [
      sendTo(orders.get('o-3'), { type: 'ship' }),
      sendTo(orders.get('o-2'), { type: 'pay' }),
    ],
  });
  await entities(node.cluster, defineKind({ name: 'clerks', machine })).create('c');
  await expect.poll(() => orders.deadLetters()).toHaveLength(2);
  const [head, row] = cells((await cli('ls', 'dead-letters', 'orders/o-3')).stdout);
  expect(head).toEqual(['entity', 'id', 'age', 'reason', 'event', 'error']);
  expect([row?.[0], row?.[3], row?.[4]]).toEqual([
    'orders/o-3',
    'no_transition',
    "{ type: 'ship' }",
  ]);
  expect((await cli('show', 'orders/o-3')).stdout).toContain('\ndead letters: 1;');

  await orders.get('o-3').ask({ type: 'pay' });
  await expect.poll(() => orders.get('o-3').snapshot()).toHaveProperty('value', 'paid');
  expect(await cli('resend', 'orders')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('A message that is refused again becomes a dead letter again'),
  });
  expect((await cli('resend', 'orders', row?.[1] ?? '', '--yes')).stdout).toBe(
    '1 of 1 dead letter sent again\n',
  );
  await expect.poll(() => orders.get('o-3').snapshot()).toHaveProperty('value', 'sent');
  expect(facts((await cli('ls', 'letters', '--json')).stdout)).toMatchObject([
    { entity: 'orders/o-2' },
  ]);
  expect((await cli('discard', 'orders', '--yes')).stdout).toBe('1 of 1 dead letter discarded\n');
  expect((await cli('discard', 'orders', '--yes')).stderr).toContain('orders has no dead letter');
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

test('`drop-feed` is refused while the kind declares the feed, and removes its entries afterwards', {
  tags: 'slow',
}, async () => {
  const { cli, node, kind, orders } = await shopOn(memoryStore(), ['mail']);
  expect((await cli('drop-feed', 'orders', 'mail', '--yes')).stderr).toContain('still declares');
  await orders.stop();
  await entities(node.cluster, defineKind(kind)).started;
  expect(await cli('drop-feed', 'orders', 'mail', '--yes')).toEqual({
    code: 0,
    stdout: 'the feed has ended; 8 transitions removed\n',
    stderr: expect.stringMatching(/^the feed "mail" of orders will end, and lose /),
  });
});

describeSqlite('while no node runs', () => {
  test('`ls`, `show` and `history` read the store, and other commands fail', {
    tags: 'slow',
  }, async () => {
    const file = newFile();
    const { node } = await shopOn(sqliteStore(file));
    await node.cluster.stop();
    const cli = (...args: readonly string[]) => callProgram([...args, '--store', file]);

    const counts = await cli('ls');
    expect(cells(counts.stdout).map((row) => row.slice(1, 3).join(' '))).toEqual([
      'state count',
      'charging 1',
      'open 1',
      'paid 1',
    ]);
    expect(counts.stderr).toContain(`no node answers, so this is read from ${file}`);
    expect(counts.stderr).toContain('orders: 1 halted: no currency: EURO');
    const paid = await cli('ls', 'entities', '--state', 'paid', '--json', '--strict');
    expect([paid.code, facts(paid.stdout)]).toMatchObject([0, [{ id: 'orders/o-2' }]]);
    const { stdout } = await cli('show', 'orders/o-1');
    expect(stdout).toMatch(/^orders\/o-1 {2}charging for .*\nhalted: no currency: EURO\n/);
    expect(stdout).toContain("token: '[hidden]'");
    expect(
      facts((await cli('history', 'orders/o-2', '--json')).stdout).map(({ to }) => to),
    ).toEqual(['open', 'charging', 'paid']);
    expect((await cli('show', 'orders/o-9')).code).toBe(1);
    expect((await cli('retry', 'orders/o-1')).code).toBe(3);
    expect((await cli('ls', '--cluster-name', 'other')).code).toBe(3);
  });
});
