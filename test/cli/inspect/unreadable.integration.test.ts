/** What the commands say about entities that cannot continue, and which remedy they advise. */
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';

async function started(store: EntityStore = memoryStore()) {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', store, guestsMayManage: true });
  const cli = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await callProgram(args, { CHARTMESH_SEEDS: id });
    return { code, lines: stdout.replaceAll(id, 'a').trimEnd().split('\n'), stderr };
  };
  return { cluster, cli, id, store };
}

function fail(message: string): never {
  throw new Error(message);
}

const flat = (state: string) =>
  createMachine({ id: 'order', initial: state, states: { [state]: { on: { pay: {} } } } });
const nested = (state: string) =>
  createMachine({
    id: 'order',
    initial: 'cart',
    states: { cart: { initial: state, states: { [state]: { on: { pay: {} } } } } },
  });
const label = step(async () => fail('refused'), { atMostOnce: true });
const halting = (state: string) =>
  setup({ actors: { label } }).createMachine({
    id: 'order',
    initial: state,
    states: { [state]: { invoke: { src: 'label' }, on: { cancel: {} } } },
  });

/** Stores two orders in the state `open`, and stops serving their kind. */
async function withOpenOrders(machineOf: typeof flat | typeof nested, store?: EntityStore) {
  const all = await started(store);
  const orders = entities(all.cluster, defineKind({ name: 'orders', machine: machineOf('open') }));
  for (const key of ['1', '2']) await orders.create(key);
  await orders.stop();
  return all;
}

const REMEDY =
  'They take no events, and a retry fails. Run `chartmesh check MODULE`, with the file that exports the kind, and deploy the migration that it advises.';

test.each([
  ['order.open', flat],
  ['order.cart.open', nested],
])('`doctor` and `ls` report idle entities in the removed state %s', async (state, machineOf) => {
  const { cluster, cli } = await withOpenOrders(machineOf);
  await entities(cluster, defineKind({ name: 'orders', machine: machineOf('unpaid') })).started;
  const title = `orders: 2 in the state ${state}, which the machine no longer has; such as orders/1`;
  expect(await cli('doctor')).toMatchObject({
    code: 1,
    lines: [title, `  ${REMEDY}`, 'problems found; nodes that answer: a'],
  });
  expect((await cli('ls')).stderr).toBe(`chartmesh: ${title}\n${REMEDY}\n`);
});

test('`doctor` does not report a removed state whose entities a migration will move', async () => {
  const { cluster, cli } = await withOpenOrders(flat);
  const migrate = { 1: () => ({ value: 'unpaid', context: {} }) };
  const kind = defineKind({ name: 'orders', machine: flat('unpaid'), version: 2, migrate });
  await entities(cluster, kind).started;
  const { code, lines } = await cli('doctor');
  expect([code, lines[0]]).toEqual([0, 'orders: 2 of old versions']);
});

test('`doctor` reports a removed state only once the rolling deploy has finished', async () => {
  const { cluster, cli, id, store } = await withOpenOrders(flat);
  const old = entities(cluster, defineKind({ name: 'orders', machine: flat('open') }));
  const next = await LocalNode.start({ nodeName: 'b', store, seeds: [id] });
  const kind = defineKind({ name: 'orders', machine: flat('unpaid'), minorVersion: 1 });
  const served = entities(next.cluster, kind, { ifIncompatible: 'serve' });
  await Promise.all([old.started, served.started]);
  const doctor = async () => (await cli('doctor')).lines.join();
  await expect.poll(async () => (await cli('show', 'orders/1')).lines[1]).toMatch(/^unreadable/);
  expect(await doctor()).not.toContain('no longer has');
  await old.stop();
  await expect.poll(doctor).toContain('2 in the state order.open, which the machine no longer has');
});

test('`doctor` reports the removed state of a halted entity before its earlier cause', async () => {
  const { cluster, cli } = await started();
  const old = entities(cluster, defineKind({ name: 'orders', machine: halting('open') }));
  await old.create('1');
  await expect.poll(() => old.count({ status: 'halted' })).toBe(1);
  await old.stop();
  await entities(cluster, defineKind({ name: 'orders', machine: halting('unpaid') })).started;
  expect((await cli('doctor')).lines.slice(0, 3)).toEqual([
    'orders: 1 in the state order.open, which the machine no longer has; such as orders/1',
    `  ${REMEDY}`,
    'orders: 1 halted',
  ]);
});

test('`--status unreadable` lists a damaged record, and `doctor` does not advise `repair` for it', async () => {
  const file = newFile();
  const { cluster, cli } = await withOpenOrders(flat, sqliteStore(file));
  using database = new DatabaseSync(file, { timeout: 10_000 });
  database.exec("update chartmesh_entity set body = x'c1c1c1' where key = '1'");
  const orders = entities(cluster, defineKind({ name: 'orders', machine: flat('open') }));
  await expect(orders.deliver('1', { type: 'pay' })).rejects.toThrow();
  await expect.poll(async () => (await cli('doctor')).lines[0]).toBe('orders: 1 unreadable');
  expect((await cli('doctor')).lines[2]).toBe(
    '  If a record is damaged, restore it from a backup, or delete its entity with `chartmesh forget`.',
  );
  const { lines } = await cli('ls', 'entities', '--status', 'unreadable', '--json');
  expect(lines.map((line) => JSON.parse(line).id)).toEqual(['orders/1']);
  await cli('forget', 'orders', '--status', 'unreadable', '--yes');
  expect((await orders.list()).map(({ key }) => key)).toEqual(['2']);
});

test('once a node has failed to load the entities of a removed state, `doctor` reports them once', async () => {
  const { cluster, cli } = await withOpenOrders(flat);
  const orders = entities(cluster, defineKind({ name: 'orders', machine: flat('unpaid') }));
  for (const key of ['1', '2']) await orders.deliver(key, { type: 'pay' }).catch(() => {});
  await expect.poll(async () => (await cli('doctor')).lines[0]).toBe('orders: 2 unreadable');
  expect((await cli('doctor')).lines.at(-2)).toBe(
    '  Deploy code that can read these records, as their cause advises.',
  );
});

test('`--status unreadable` lists the entities of several pages', async () => {
  const { cluster, cli } = await started();
  const keys = Array.from({ length: 450 }, (_, at) => String(at));
  const old = entities(cluster, defineKind({ name: 'orders', machine: flat('open') }));
  await Promise.all(keys.map((key) => old.create(key)));
  await old.stop();
  const orders = entities(cluster, defineKind({ name: 'orders', machine: flat('unpaid') }));
  await Promise.allSettled(keys.map((key) => orders.deliver(key, { type: 'pay' })));
  await expect.poll(() => orders.count({ status: 'halted' })).toBe(450);
  const { lines } = await cli('ls', 'entities', '--status', 'unreadable', '--json');
  expect(lines).toHaveLength(450);
});

test('`retry` of a parent names its halted child, for which `show` offers an event', async () => {
  const { cluster, cli } = await started();
  const children = entities(cluster, defineKind({ name: 'parcels', machine: halting('open') }));
  const machine = setup({ actors: { ship: runEntity('parcels', { cancel: null }) } }).createMachine(
    {
      invoke: { src: 'ship', input: { key: 'p', input: {} } },
    },
  );
  await entities(cluster, defineKind({ name: 'orders', machine })).create('o');
  await expect.poll(() => children.count({ status: 'halted' })).toBe(1);
  for (const flags of [[], ['--restart']]) {
    expect((await cli('retry', 'orders/o', ...flags)).stderr).toBe(
      'chartmesh: orders/o is not halted, but blocked by parcels/p, which is halted: refused\n' +
        'The entity continues once that one does. Run: chartmesh show parcels/p\n',
    );
  }
  expect((await cli('show', 'parcels/p')).lines.at(-1)).toBe(
    'to cancel it with an event: chartmesh retry parcels/p --event EVENT',
  );
});
