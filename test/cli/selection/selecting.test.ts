/** A command acts on the entities that its filters name, and on no others. */
import { expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { entity } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { openShop, typed } from '../shop.ts';
import { claimsOn, listed, machine } from './selecting.fixtures.ts';

async function shopWithHalts(errors: readonly string[]) {
  const shop = await openShop();
  for (const [at, error] of errors.entries()) {
    shop.provider.error = error;
    await shop.orders.get(`o-${at}`).ask({ type: 'pay' });
    await expect.poll(() => shop.stateOf(`o-${at}`)).toHaveProperty('halted');
  }
  shop.provider.error = null;
  return shop;
}

test.each([
  ['refund.failed', ['refund']],
  ['claim.failed', ['fail']],
  ['failed', ['fail', 'refund']],
  ['other.failed', []],
  ['review', ['review']],
  ['byHand', ['review']],
])('`--state %s` selects %j, with and without `--where`', async (state, keys) => {
  const { node } = await claimsOn(memoryStore());
  const args = ['--seed', node.id, '--state', state];
  expect(await listed(...args)).toEqual(keys);
  expect(await listed(...args, '--where', 'year=2026')).toEqual(keys);
});

test('`--state` with a name that matches several states warns with their full names', async () => {
  const { node } = await claimsOn(memoryStore());
  const list = (state: string) =>
    callProgram(['ls', 'entities', '--seed', node.id, '--strict', '--state', state]);
  const stderr = expect.stringContaining('selects claim.failed and claim.refund.failed');
  expect(await list('failed')).toMatchObject({ code: 0, stderr });
  expect(await list('claim.failed')).toMatchObject({ code: 0, stderr: '' });
});

test('`--state` does not warn about a state that has a custom `id` and no entities', async () => {
  const { node, claims } = await claimsOn(memoryStore());
  await claims.forget('review');
  const args = ['ls', 'entities', '--seed', node.id, '--state', 'review'];
  expect(await callProgram(args)).toMatchObject({ code: 0, stderr: '' });
});

test.each([
  [['--state', 'paid', '--state', 'charging'], '--state is given more than once'],
  [['--older', '1w', '--older=0s'], '--older is given more than once'],
  [['--cause', '401', '--cause', '503'], '--cause is given more than once'],
  [['--cause', ''], '--cause is empty'],
])('`forget` refuses the repeated or empty filter in %j', async (filters, message) => {
  const { cli, stateOf } = await shopWithHalts(['503']);
  const stderr = expect.stringContaining(message);
  expect(await cli('forget', 'orders', ...filters, '--yes')).toMatchObject({ code: 2, stderr });
  expect(await stateOf('o-0')).toBeDefined();
});

test('`ls` with a repeated filter is refused', async () => {
  const { cli } = await openShop();
  expect(await cli('ls', 'entities', '--state', 'paid', '--state', 'open')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--state is given more than once'),
  });
});

test('the parts of a `--cause` pattern around "…" match only in their given order', async () => {
  const { cli, stateOf } = await shopWithHalts([
    'charge 18 failed',
    'mail failed after charge 17 ',
  ]);
  const { stdout } = await cli('forget', 'orders', '--cause', 'charge … failed', '--yes');
  expect(stdout).toBe('1 of 1 entity done\n');
  expect(await stateOf('o-1')).toBeDefined();
});

test('a bulk `retry --restart --state` skips halted entities in that state, unless `--halted` is given', async () => {
  const { cli, orders, provider, stateOf } = await shopWithHalts(['declined']);
  provider.hangs = true;
  await orders.get('hung').ask({ type: 'pay' });
  provider.hangs = false;
  const args = ['retry', 'orders', '--state', 'charging', '--restart', '--yes'];
  expect((await cli(...args)).stdout).toBe('1 of 1 entity retried\n  1 went on\n');
  await expect.poll(() => stateOf('hung')).toMatchObject({ value: 'paid' });
  expect(await stateOf('o-0')).toMatchObject({ halted: 'declined' });
  expect((await cli(...args, '--halted')).stdout).toBe('1 of 1 entity retried\n  1 went on\n');
});

test('a bulk command for all kinds fails if the only node of a selected kind stops during the prompt', async () => {
  const { env, node } = await shopWithHalts(['503']);
  const yes = typed('y\n', true, () => node.cluster.stop());
  expect(await callProgram(['retry', '--halted'], env, yes)).toMatchObject({
    code: 1,
    stdout: '0 of 1 entity retried\n',
    stderr: expect.stringContaining('no node that serves orders answers any more'),
  });
});

test('`ls` and `doctor` report a stored kind that no node serves, if a node serves another kind of the same store', async () => {
  const { node, claims } = await claimsOn(memoryStore());
  for (const name of ['bills', 'carts']) {
    await entities(node.cluster, defineKind({ name, machine })).started;
  }
  const cli = (...args: readonly string[]) => callProgram([...args, '--seed', node.id]);
  await claims.stop();
  const says = 'claims: 3 in the store, and no node serves them\n';
  const remedy =
    'Their delays and messages are not processed. Start a node that serves this kind.\n';
  expect(await cli('ls')).toMatchObject({ code: 0, stderr: `chartmesh: ${says}${remedy}` });
  expect(await cli('doctor', '--strict')).toMatchObject({
    code: 1,
    stdout: `${says}  ${remedy}problems found; nodes that answer: ${node.id}\n`,
  });
});

test('`doctor` reports messages for a misspelt kind', async () => {
  const { node } = await claimsOn(memoryStore());
  const sender = createMachine({ entry: sendTo(entity('claim', 'c'), { type: 'fail' }) });
  await entities(node.cluster, defineKind({ name: 'bills', machine: sender })).create('b');
  expect(await callProgram(['doctor', '--strict', '--seed', node.id])).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('claim: messages wait for this kind, and no node serves it\n'),
  });
});

test.each([
  [['ls', 'entities'], 0],
  [['ls', 'entities', '--strict'], 1],
  [['ls', 'dead-letters'], 0],
  [['retry', '--halted', '--yes'], 0],
  [['ls', 'entities', 'claims'], 1],
  [['retry', 'claims', '--halted', '--yes'], 1],
  [['show', 'claims/fail'], 1],
])('%j names a kind that it skips because no node serves it', async (args, code) => {
  const { node, claims } = await claimsOn(memoryStore());
  await entities(node.cluster, defineKind({ name: 'bills', machine })).started;
  await claims.stop();
  expect(await callProgram([...args, '--seed', node.id])).toMatchObject({
    code,
    stderr: expect.stringContaining('chartmesh: claims: 3 in the store, and no node serves them\n'),
  });
});

test.each([
  [['discard', 'orders', ''], 'ID'],
  [['resend', 'orders', ''], 'ID'],
  [['retry', '', '--halted'], 'ENTITY|KIND'],
  [['retry', ''], 'ENTITY|KIND'],
  [['copy', 'shop.db', ''], 'URL'],
])(
  'the empty argument in %j is refused, and is not taken to mean all or a default',
  async (args, name) => {
    expect(await callProgram([...args, '--yes'], { CHARTMESH_STORE: 'shop.db' })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`chartmesh: ${name} is empty\n`),
    });
  },
);
