/** `retry`, `send` and `forget`, with the filters of `ls` and without them. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { openShop, typed } from '../shop.ts';
import { keys, shopWith } from './many.fixtures.ts';

test('a bulk `send` groups failures whose messages differ only in ids, as `doctor` does', async () => {
  const { cli, halt } = await shopWith(14);
  for (const [at, key] of keys(14).entries()) {
    await halt([key], `${at < 12 ? 503 : 401} for request r-${at}`);
  }
  const { stdout } = await cli('send', 'orders', 'order:note', '--halted', '--yes');
  expect(stdout.replaceAll(/o-\d+/g, 'KEY').split('\n')).toEqual([
    '0 of 14 entities done, 14 failed',
    '  12 failed: halted: 503 for request … (such as orders/KEY, orders/KEY, orders/KEY)',
    '  2 failed: halted: 401 for request … (such as orders/KEY, orders/KEY)',
    '',
  ]);
});

test('`forget` skips entities that left or entered the selection during the prompt', async () => {
  const { env, orders, stateOf } = await shopWith(3);
  const meanwhile = async () => {
    await orders.get('o-0').ask({ type: 'pay' });
    await orders.get('new').ask({ type: 'order:note' });
  };
  const args = ['forget', 'orders', '--state', 'open'];
  const { stdout } = await callProgram(args, env, typed('yes\n', true, meanwhile));
  expect(stdout).toBe('2 of 3 entities done, 1 no longer matched\n');
  const states = await Promise.all([...keys(3), 'new'].map(stateOf));
  expect(states.map((state) => state !== undefined)).toEqual([true, false, false, true]);
});

test('`forget` of a single entity also asks for confirmation', async () => {
  const { cli, stateOf } = await shopWith(1);
  expect((await cli('forget', 'orders/o-0')).code).toBe(2);
  expect(await stateOf('o-0')).toBeDefined();
  expect((await cli('forget', 'orders/o-0', '--yes', '--strict')).code).toBe(0);
  expect(await stateOf('o-0')).toBeUndefined();
});

test('`forget` of a single entity says if it is unfinished', async () => {
  const { cli, node } = await shopWith(1);
  const machine = setup({}).createMachine({ initial: 'sent', states: { sent: { type: 'final' } } });
  await entities(node.cluster, defineKind({ name: 'mails', machine }), {
    store: memoryStore(),
  }).create('m');
  expect((await cli('forget', 'orders/o-0')).stderr).toContain('letters\nit is unfinished\n');
  expect((await cli('forget', 'mails/m', '--yes')).stderr).toBe(
    'mails/m will be erased permanently, with state, history and dead letters\n',
  );
});

test('`forget` spares an entity that was created during the prompt', async () => {
  const { env, orders, stateOf } = await shopWith(1);
  const meanwhile = async () => void (await orders.get('new').ask({ type: 'order:note' }));
  const called = await callProgram(['forget', 'orders/new'], env, typed('y\n', true, meanwhile));
  expect(called).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('nothing was done, since orders/new has been created'),
  });
  expect(await stateOf('new')).toBeDefined();
});

test.each([
  [['retry', 'orders/o-00'], 'there is no entity "orders/o-00"'],
  [['retry', 'orders/o-0\r'], 'there is no entity "orders/o-0\\r"'],
  [['retry', 'orders/*'], 'Keys do not support wildcards.'],
  [['retry', 'orders/o-0'], 'orders/o-0 is not halted'],
  [['retry', 'orders/o-0', '--restart'], 'orders/o-0 runs no invocation'],
  [['retry', 'orders', '--state', 'open', '--yes'], '1 entity needed no retry'],
  [['retry', 'orders', '--state', 'open', '--yes'], 'or a node retried them and then failed'],
  [['forget', 'orders/o-00', '--yes'], 'there is no entity "orders/o-00"'],
])('the command %j warns that it has no effect, and exits with 0', async (args, warning) => {
  const { cli } = await shopWith(1);
  expect(await cli(...args)).toMatchObject({ code: 0, stderr: expect.stringContaining(warning) });
});

test('`retry --restart` stops an invocation that hangs, and runs it once more', async () => {
  const { cli, orders, provider, stateOf } = await shopWith(1);
  provider.hangs = true;
  await orders.get('o-0').ask({ type: 'pay' });
  await cli('retry', 'orders/o-0');
  expect(provider.aborted).toBe(0);
  provider.hangs = false;
  expect(await cli('retry', 'orders/o-0', '--restart')).toEqual({
    code: 0,
    stdout: 'orders/o-0 is retried\nIt went on.\n',
    stderr: '',
  });
  await expect.poll(() => stateOf('o-0')).toMatchObject({ value: 'paid' });
  expect([provider.aborted, provider.charged]).toEqual([1, ['EUR']]);
});

test.each([
  [['forget', 'orders/o-0']],
  [['forget', 'orders', '--halted']],
  [['retry', 'orders/o-0', '--restart']],
  [['repair', 'orders/o-0', '{"notes":7}']],
])('the command %j fails and changes nothing without `guestsMayManage`', async (args) => {
  const { cli, halt, stateOf } = await shopWith(1, { guestsMayManage: false });
  await halt(['o-0'], '503');
  const stderr = expect.stringContaining('guestsMayManage');
  expect(await cli(...args, '--yes')).toMatchObject({ code: 1, stderr });
  expect(await stateOf('o-0')).toMatchObject({ halted: '503', context: { notes: 1 } });
});

test.each([
  [[], 4],
  [['--reset-attempts'], 6],
])(
  'after three failed attempts, `retry` with the flags %j brings the total to %i attempts',
  async (flags, total) => {
    const { cli, node } = await openShop();
    let attempts = 0;
    const fail = step(
      async () => {
        attempts += 1;
        throw new Error(`attempt ${attempts}`);
      },
      { retries: 2, minDelayMs: 1, maxDelayMs: 1 },
    );
    const machine = setup({ actors: { fail } }).createMachine({ invoke: { src: 'fail' } });
    const kind = defineKind({ name: 'jobs', machine });
    const job = await entities(node.cluster, kind, { store: memoryStore() }).create('j');
    const halted = () => expect.poll(async () => (await job.snapshot())?.halted);
    await halted().toContain('attempt 3');
    await cli('retry', 'jobs/j', ...flags);
    await halted().toContain(`attempt ${total}`);
    expect(attempts).toBe(total);
  },
);
