/** What `doctor` says about kinds that do not work, and the exit code that goes with it. */
import { expect, test } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import type { Overview } from '../../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const plain = createMachine({});

/** The error of an entity that has called an unreadable one. */
const QUOTING = 'stock/s has failed: The stored entity cannot be restored';

/** An ask with the event `slow` gets no reply. */
const slowMachine = createMachine({
  initial: 'busy',
  states: {
    busy: { meta: { defer: ['slow'] }, on: { quick: {}, free: 'idle' } },
    idle: { on: { slow: {} } },
  },
});
const slowKind = defineKind({ name: 'orders', machine: slowMachine, input: () => undefined });

async function started(store = memoryStore()) {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', store, guestsMayManage: true });
  const cli = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await callProgram(args, { CHARTMESH_SEEDS: id });
    return { code, lines: stdout.replaceAll(id, 'a').trimEnd().split('\n'), stderr };
  };
  return { cluster, cli };
}

function fail(message: string): never {
  throw new Error(message);
}

test('`doctor` exits with 1 for an unreadable entity, and `--status unreadable` lists it without the halted ones', async () => {
  const { cluster, cli } = await started();
  const machine = createMachine({ on: { pay: { actions: () => fail(QUOTING) } } });
  const first = entities(cluster, defineKind({ name: 'orders', machine }));
  await first.create('old');
  await first.stop();
  const migrate = { 1: () => fail('no currency') };
  const orders = entities(cluster, defineKind({ name: 'orders', machine, version: 2, migrate }));
  await expect(orders.deliver('old', { type: 'pay' })).rejects.toThrow();
  await expect.poll(async () => (await cli('doctor')).lines[0]).toBe('orders: 1 unreadable');
  const { code, lines } = await cli('doctor');
  expect([code, lines[2], lines.at(-1)]).toEqual([
    1,
    '  Correct the migration, or give it the values that it needs with `chartmesh repair`.',
    'problems found; nodes that answer: a',
  ]);

  await orders.create('new');
  await orders.deliver('new', { type: 'pay' }).catch(() => {});
  const idsOf = async (status: string) =>
    (await cli('ls', 'entities', '--status', status, '--json')).lines
      .map((line) => JSON.parse(line).id)
      .sort();
  await expect.poll(() => idsOf('halted')).toEqual(['orders/new', 'orders/old']);
  expect(await idsOf('unreadable')).toEqual(['orders/old']);
});

test('`doctor` names a kind whose start was refused, until the kind is stopped', async () => {
  const store = memoryStore();
  const former = await started(store);
  const first = createMachine({ context: { cents: 0 } });
  await entities(former.cluster, defineKind({ name: 'orders', machine: first })).create('o');
  await former.cluster.stop();
  const { cluster, cli } = await started(store);
  const machine = createMachine({ context: { cents: 0, currency: 'EUR' } });
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  await expect(orders.started).rejects.toThrow('currency');
  const { code, lines } = await cli('doctor');
  expect({ code, lines: lines.slice(0, 3) }).toEqual({
    code: 1,
    lines: [
      'a: the node could not start the kind orders',
      expect.stringMatching(/^ {2}cause: .*currency/),
      '  The node runs no entities of that kind. Fix the cause, and restart the node.',
    ],
  });
  await orders.stop();
  expect((await cli('doctor')).lines.join()).not.toContain('could not start');
});

test('`doctor`, `ls` and a bulk `retry` advise `resolve` instead of a retry for a halt in an `atMostOnce` step', async () => {
  const { cluster, cli } = await started();
  const pay = step(async () => fail('socket hang up'), { atMostOnce: true });
  const machine = setup({ actors: { pay } }).createMachine({ invoke: { src: 'pay' } });
  await entities(cluster, defineKind({ name: 'payouts', machine })).create('p');
  await expect.poll(async () => (await cli('doctor')).lines[0]).toBe('payouts: 1 halted');
  const remedy =
    'An `atMostOnce` call may have taken effect. Ask the provider about each such entity, and record the outcome with `chartmesh resolve`. To see the call, run: chartmesh show payouts/p';
  expect((await cli('doctor')).lines.slice(2, -1)).toEqual([`  ${remedy}`]);
  expect(JSON.parse((await cli('doctor', '--json')).lines[0] ?? '')).toMatchObject({ remedy });
  expect((await cli('ls')).stderr).toBe(
    `chartmesh: payouts: 1 halted: socket hang up\n${remedy}\n`,
  );
  expect((await cli('retry', 'payouts', '--halted', '--yes')).stderr).toBe(
    `1 entity of payouts will be retried\nchartmesh: it has failed for 1 entity\n${remedy}\n`,
  );
});

test('`doctor`, `show` and the console advise `resolve` for a parent whose child has been deleted', async () => {
  const { cluster, cli } = await started();
  const childKind = defineKind({ name: 'charges', machine: plain });
  const machine = setup({
    actors: { charge: runEntity('charges', { cancel: null }) },
  }).createMachine({
    invoke: { id: 'charge', src: 'charge', input: { key: 'c', input: {} } },
  });
  const charges = entities(cluster, childKind);
  await entities(cluster, defineKind({ name: 'orders', machine })).create('o');
  await expect.poll(() => charges.count()).toBe(1);
  await charges.forget('c');
  await expect.poll(async () => (await cli('doctor')).lines[0]).toBe('orders: 1 halted');
  const remedy =
    'A retry would halt again, because the awaited entity has been deleted. Use `resolve` to give each invocation the outcome that it should have had.';
  expect((await cli('doctor')).lines.slice(2, -1)).toEqual([`  ${remedy}`]);
  expect((await consoleOf(cluster).view<Overview>('overview')).problems).toMatchObject([
    { detail: remedy.replaceAll('`', ''), needsResolve: true },
  ]);
  const { lines } = await cli('show', 'orders/o');
  expect(lines.filter((line) => /retry |resolve /.test(line))).toEqual([
    'a retry would halt again, because the awaited entity has been deleted',
    'if you know the outcome: chartmesh resolve orders/o charge --output JSON, or --error TEXT',
  ]);
});

test('`doctor` warns if half of the calls of a kind time out, and then fails `--strict`', async () => {
  const { cluster, cli } = await started();
  const orders = entities(cluster, slowKind);
  await orders.started;
  const round = async (key: string) => {
    const slow = orders.get(`slow-${key}`).ask({ type: 'slow' }, { timeoutMs: 1 });
    await expect(slow).rejects.toMatchObject({ reason: 'timeout' });
    await orders.deliver(key, { type: 'quick' });
  };
  for (const key of ['1', '2', '3', '4']) await round(key);
  expect((await cli('doctor')).lines).toEqual(['no problem found; nodes that answer: a']);
  await round('5');
  expect(await cli('doctor')).toMatchObject({
    code: 0,
    lines: [
      'orders: 5 of 10 recent calls have timed out',
      '  in the last 5 min, from a',
      expect.stringContaining('Check the load'),
      'only warnings; nodes that answer: a',
    ],
  });
  expect((await cli('doctor', '--strict')).code).toBe(1);
});

test('`doctor` counts the calls before the first timeout, so it does not report a rare timeout', async () => {
  const { cluster, cli } = await started();
  const orders = entities(cluster, slowKind);
  await orders.started;
  await Promise.all(Array.from({ length: 100 }, () => orders.deliver('o', { type: 'quick' })));
  for (const key of ['1', '2', '3', '4', '5']) {
    const slow = orders.get(key).ask({ type: 'slow' }, { timeoutMs: 1 });
    await expect(slow).rejects.toMatchObject({ reason: 'timeout' });
  }
  expect((await cli('doctor')).lines).toEqual(['no problem found; nodes that answer: a']);
});

test('`show` refuses an overlong key, and does not advise trying again', async () => {
  const { cluster, cli } = await started();
  await entities(cluster, defineKind({ name: 'orders', machine: plain })).started;
  const { code, stderr } = await cli('show', `orders/${'k'.repeat(2_000)}`);
  expect(stderr).toContain('must be a string of 1 to 1024 bytes');
  expect(code).toBe(2);
});

test('if the machine throws in `create`, the message names the creation, and only the cause has the error', async () => {
  const { cluster } = await started();
  const machine = createMachine({ entry: assign(() => fail('no currency')) });
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  await expect(orders.create('o')).rejects.toMatchObject({
    reason: 'threw',
    message: 'The creation of orders/o failed: the machine threw while it started',
    cause: { message: 'no currency' },
    hint: 'Nothing was stored. `error.cause` has what the machine threw. Fix the machine or the input, and call create() again.',
  });
});
