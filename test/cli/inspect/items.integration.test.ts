import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { newFile } from '../../support/sqlite.ts';
import { until } from '../../support/until.ts';
import { openWebhooks } from '../../support/webhook-queue.ts';

const rowsOf = ({ stdout }: { stdout: string }) =>
  stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
const machine = createMachine({ initial: 'blocked', states: { blocked: {} } });

test('`items` lists the keys by backlog, and the items of a key without their secrets', async () => {
  const { hooks, add, block, cli } = await openWebhooks();
  await block('acme', 2, 'status 503\u001b[31m for token=abc123');
  await hooks.pause('globex');
  await add('globex', 250, { password: 'hunter2' });
  const { stdout } = await cli('items', 'webhooks');
  expect(stdout).toMatch(
    /globex +250 .* paused\n.*acme +2 .* blocked .*503\ufffd\[31m for token=\[hidden]\n$/,
  );
  const items = rowsOf(await cli('items', 'webhooks.queue/globex', '--json'));
  expect(items.map(({ input }) => input.n)).toEqual([...Array(250).keys()]);
  expect(items[0].input).toEqual({ n: 0, password: '[hidden]' });
});

test('`items` explains the keys of items that were added without a key', async () => {
  const { hooks, reaches, cli } = await openWebhooks(memoryStore(), { retries: 1 });
  await hooks.add({ n: 0, fails: 'status 429', retryAfterMs: 3_600_000 });
  await reaches('~retry', 'waiting');
  expect((await cli('items', 'webhooks')).stdout).toMatch(
    /~retry.* waiting +retries an item that was added without a key: .*status 429/,
  );
});

test('`doctor` fails for blocked keys, and the command that it suggests resumes all of them', async () => {
  const { block, receiver, cli } = await openWebhooks();
  await block('acme', 2);
  await block('globex', 1, 'status 401');
  const { code, stdout } = await cli('doctor');
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /webhooks.queue: 2 keys are blocked.*503 \(webhooks.queue\/acme\)\n.*401/s,
  );
  receiver.isRepaired = true;
  const [, command = ''] = /To resume all: chartmesh (.*)/.exec(stdout) ?? [];
  expect(await cli(...command.split(' '), '--yes')).toMatchObject({ code: 0 });
  await expect.poll(() => receiver.delivered.toSorted()).toEqual(['acme 0', 'acme 1', 'globex 0']);
  await expect.poll(async () => (await cli('doctor')).code).toBe(0);
});

test('`doctor --strict` finds no problem in paused and busy keys', async () => {
  const { add, reaches, cli } = await openWebhooks();
  expect((await cli('pause', 'webhooks/acme')).stdout).toContain('was not stored before');
  await add('acme', 2);
  await add('globex', 2, { hangs: true });
  await reaches('globex', 'running');
  expect((await cli('doctor', '--strict')).stdout).toMatch(/^no problem found/);
});

test('`resume` says that a key has blocked again, and `show` names the commands that end the block', async () => {
  const { hooks, block, receiver, cli } = await openWebhooks();
  await block('acme', 2);
  expect((await cli('resume', 'webhooks/acme')).stdout).toMatch(/is blocked again: .*status 503/);
  const { stdout } = await cli('show', 'webhooks/acme');
  expect(stdout).toMatch(
    /blocked for .*\nbacklog: 2 items.*\nitem \d+ has failed attempt 1: .*503/,
  );
  const [, drop = '', resume = ''] = stdout.match(/(?<=: chartmesh ).*/g) ?? [];
  expect((await cli(...drop.split(' '))).stdout).toContain('stays blocked until it is resumed');
  expect((await cli(...drop.split(' '))).stderr).toMatch(/The key has no item \d+ now/);
  expect((await cli(...resume.split(' '))).stdout).toMatch(/^The key was resumed/);
  await expect.poll(() => receiver.delivered).toEqual(['acme 1']);
  expect(await hooks.deadLetters()).toMatchObject([{ event: { input: { n: 0 } } }]);
  expect((await cli('ls', 'dead-letters', 'webhooks')).stdout).toContain('webhooks.queue/acme');
  expect((await cli('resume', 'webhooks/acne')).stderr).toContain('nothing to resume');
});

test('`--drop all` needs a confirmation, and spares the item that is running', async () => {
  const { hooks, add, receiver, cli } = await openWebhooks();
  await add('acme', 3, { hangs: true });
  await until(() => receiver.hanging === 1);
  const drop = (...words: string[]) => cli('items', 'webhooks/acme', '--drop', ...words);
  expect((await drop('all')).code).toBe(2);
  const [first, ...others] = await hooks.items('acme');
  expect(others).toHaveLength(2);
  expect((await drop(`${first?.id}`)).stderr).toContain('is running, so it was spared');
  expect((await drop('all', '--yes')).stdout).toContain('1 running item was spared.');
  expect(await hooks.items('acme')).toEqual([first]);
});

test('`--configure` replaces the settings of a key, and refuses invalid ones', async () => {
  const { hooks, cli } = await openWebhooks();
  const configure = (json: string) => cli('items', 'webhooks/acme', '--configure', json);
  expect((await configure('{"perKey":5}')).stdout).toContain('are now perKey 5.');
  expect((await configure('{"perKey":0}')).stderr).toContain('a whole number from 1 to 100');
  expect((await configure('null')).code).not.toBe(0);
  expect(await hooks.list()).toMatchObject([{ key: 'acme', context: { settings: { perKey: 5 } } }]);
  expect((await cli('pause', 'webhooks/acme', '--for', '1m')).code).toBe(2);
});

test('without `guestsMayManage`, the commands read a key but cannot control it', async () => {
  const { hooks, block, cli } = await openWebhooks(memoryStore(), { guestsMayManage: false });
  await block('acme', 1);
  expect(rowsOf(await cli('items', 'webhooks/acme', '--json'))).toHaveLength(1);
  for (const line of [
    'pause webhooks/acme',
    'resume webhooks/acme',
    'items webhooks/acme --drop all --yes',
    'items webhooks/acme --configure {}',
    'send webhooks.queue/acme pause',
  ]) {
    expect((await cli(...line.split(' '))).stderr, line).toContain('guestsMayManage');
  }
  expect(await hooks.list()).toMatchObject([{ value: 'blocked' }]);
});

test('a kind is not taken for a queue because of its name, with or without a running node', async () => {
  const file = newFile();
  const { cluster, block, cli } = await openWebhooks(sqliteStore(file));
  await block('acme', 2);
  for (const name of ['print.queue', 'webhooks'])
    await entities(cluster, defineKind({ name, machine })).create('acme');
  const offline = (...words: string[]) => callProgram([...words, '--store', file]);
  expect((await cli('doctor')).stdout).not.toContain('print.queue');
  for (const call of [cli, offline]) {
    if (call === offline) await cluster.stop();
    expect((await call('items', 'print.queue')).stderr).toContain('print.queue was not found');
    expect((await call('show', 'print.queue/acme')).stdout).not.toContain('backlog');
    expect((await call('show', 'webhooks/acme')).stdout).toMatch(/^webhooks\/acme {2}blocked/);
    expect((await call('show', 'webhooks.queue/acme')).stdout).toContain('backlog: 2 items');
    expect(rowsOf(await call('items', 'webhooks/acme', '--json'))).toHaveLength(2);
  }
});
