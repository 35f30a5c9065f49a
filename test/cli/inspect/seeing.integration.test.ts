import { describe, expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { newFile } from '../../support/sqlite.ts';
import { shopOn } from './seeing.fixtures.ts';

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

test('`ls` and `doctor` report halted entities, but `ls` fails for them only with `--strict`', async () => {
  const { cli, node } = await shopOn();
  const remedy = 'Fix the cause, then run: chartmesh retry orders --halted';
  const stderr = `chartmesh: orders: 1 halted: no currency: EURO\n${remedy}\n`;
  expect(await cli('ls')).toMatchObject({ code: 0, stderr });
  const stdout = [
    'orders: 1 halted',
    '  1 by: no currency: EURO (orders/o-1)',
    `  ${remedy}`,
    '  If a retry cannot succeed, as after an `atMostOnce` call, end the step with `chartmesh resolve`, or cancel with `chartmesh retry --event`.',
    `problems found; nodes that answer: ${node.id}\n`,
  ].join('\n');
  expect(await cli('doctor')).toEqual({ code: 1, stdout, stderr: '' });
  expect(await cli('doctor', '--strict')).toEqual({ code: 1, stdout, stderr: '' });
  expect((await cli('ls', '--strict')).code).toBe(1);
});

describe('the filter `--key-prefix`', () => {
  test('selects entities through the nodes, and from the store alone', async () => {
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

test('`show` and `ls` report entities stored with an old machine version, and `ls --strict` still exits with 0', async () => {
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

test('`history` lists each transition with who caused it, including a repair', async () => {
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

test('`--where` selects by indexed fields, for lists and for actions', async () => {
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

test('`ls dead-letters`, `resend` and `discard` list, redeliver and delete dead letters', async () => {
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
  expect(facts((await cli('ls', 'dead-letters', '--json')).stdout)).toMatchObject([
    { entity: 'orders/o-2' },
  ]);
  expect((await cli('discard', 'orders', '--yes')).stdout).toBe('1 of 1 dead letter discarded\n');
  expect((await cli('discard', 'orders', '--yes')).stderr).toContain('orders has no dead letter');
});

test('`drop-feed` is refused while the kind declares the feed, and removes its entries afterwards', async () => {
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

describe('while no node runs', () => {
  test('`ls`, `show` and `history` read the store, and other commands fail', async () => {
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
