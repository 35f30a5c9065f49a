/** `retry`, `send` and `forget`, with the filters of `ls` and without them. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { openShop, typed } from '../shop.ts';

const BEGUN =
  '"Done" means that the work has restarted. It may halt again: see `ls entities --halted`.\n';

const keys = (count: number, prefix = 'o') =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

async function shopWith(count: number, config = {}) {
  const shop = await openShop(config);
  await Promise.all(keys(count).map((key) => shop.orders.get(key).ask({ type: 'order:note' })));
  const halt = async (some: readonly string[], error: string) => {
    shop.provider.error = error;
    await Promise.all(some.map((key) => shop.orders.get(key).ask({ type: 'pay' })));
    for (const key of some) await expect.poll(() => shop.stateOf(key)).toHaveProperty('halted');
    shop.provider.error = null;
  };
  return { ...shop, halt };
}

test('a bulk `retry` prints the number of selected entities, and does nothing without confirmation', {
  tags: 'slow',
}, async () => {
  const { cli, env, halt, provider } = await shopWith(4);
  await halt(['o-0', 'o-1'], '503 for order 17');
  await halt(['o-2'], '401');
  const args = ['retry', 'orders', '--cause', '503 for order …'];
  const unasked = await cli(...args);
  expect(unasked).toMatchObject({ code: 2, stdout: '' });
  expect(unasked.stderr).toMatch(
    /^2 entities of orders will be retried\n.*no terminal to ask for confirmation\nAdd --yes/,
  );
  expect(await callProgram(args, env, typed('\n', true))).toMatchObject({ code: 1, stdout: '' });
  expect(provider.charged).toEqual([]);

  expect(await callProgram(args, env, typed('y\n', true))).toEqual({
    code: 0,
    stdout: `2 of 2 entities done\n${BEGUN}`,
    stderr: expect.stringContaining('2 entities of orders will be retried\nGo on? [y/N] '),
  });
  expect(provider.charged).toEqual(['EUR', 'EUR']);
  expect((await cli('retry', '--halted', '--yes')).stdout).toBe(`1 of 1 entity done\n${BEGUN}`);
  expect(await cli('retry', '--halted', '--strict')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no entity matches the filters'),
  });
});

test('repeating a bulk `send` with the same `--once` key delivers no event twice, even across several pages of entities', {
  tags: 'slow',
}, async () => {
  const { cli, stateOf } = await shopWith(205);
  const args = [
    'send',
    'orders',
    'order:note',
    '--state',
    'open',
    '--once',
    'n-1',
    '--yes',
    '--json',
  ];
  for (const _ of ['first', 'again']) {
    const { code, stdout, stderr } = await cli(...args);
    expect({ code, stderr, ...JSON.parse(stdout) }).toMatchObject({
      code: 0,
      stderr: '',
      done: 205,
    });
  }
  const states = await Promise.all(keys(205).map(stateOf));
  expect(new Set(states.map((state) => state?.context.notes))).toEqual(new Set([2]));
});

test('a bulk `send` counts its failures by cause, and still delivers the event to the other entities', {
  tags: 'slow',
}, async () => {
  const { cli, halt, orders, stateOf } = await shopWith(4);
  await halt(['o-0', 'o-1'], '503 for token=abc');
  await orders.get('o-2').ask({ type: 'pay' });
  await expect.poll(() => stateOf('o-2')).toMatchObject({ value: 'paid' });
  const { code, stdout } = await cli('send', 'orders', 'order:note', '--older', '0s', '--yes');
  expect(code).toBe(1);
  expect(stdout.replace('o-1, orders/o-0', 'o-0, orders/o-1').split('\n')).toEqual([
    '1 of 4 entities done, 1 dropped the event, 2 failed',
    '  2 failed: halted: 503 for token=[hidden] (such as orders/o-0, orders/o-1)',
    '',
  ]);
});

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

test('`doctor` and a bulk `send` print one count for the errors that are outside their largest groups', {
  tags: 'slow',
}, async () => {
  const { cli, halt } = await shopWith(22);
  for (const [at, key] of keys(22).entries()) await halt([key], `no ${'x'.repeat(at + 1)}`);
  expect((await cli('doctor')).stdout).toContain(
    '  2 not grouped; see their errors with: chartmesh ls entities orders --halted\n',
  );
  const { stdout } = await cli('send', 'orders', 'order:note', '--halted', '--yes');
  expect(stdout).toContain('  12 failed: other causes (such as ');
});

test('for a halted entity, a failed bulk `send` advises a rerun with the same `--once`, while `ask` points to `show`', {
  tags: 'slow',
}, async () => {
  const { cli, halt } = await shopWith(1);
  await halt(['o-0'], '503');
  const args = ['send', 'orders', 'order:note', '--halted', '--yes'];
  expect((await cli(...args, '--once', 'n')).stderr).toContain(
    'Fix the cause, then run the command again, with the same --once.',
  );
  expect((await cli(...args)).stderr).toContain('only for the entities that did not get the event');
  expect((await cli('ask', 'orders/o-0', 'order:note')).stderr).toContain(
    'To see how to resume it, run: chartmesh show orders/o-0',
  );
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
    stdout: '',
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

test('`retry --restart` gives a step another attempt with the same idempotency key, even if it has no retries left', {
  tags: 'slow',
}, async () => {
  const { cli, node } = await openShop();
  const attempts: string[] = [];
  const hang = step(({ key }) => new Promise(() => attempts.push(key)), { retries: 0 });
  const machine = setup({ actors: { hang } }).createMachine({ invoke: { src: 'hang' } });
  const jobs = entities(node.cluster, {
    name: 'jobs',
    machine,
    store: memoryStore(),
    handOverMs: 1,
  });
  jobs.get('j').send({ type: 'begin' });
  for (let count = 1; count <= 10; count += 1) {
    await expect.poll(() => attempts).toHaveLength(count);
    expect((await cli('retry', 'jobs/j', '--restart', '--strict')).code).toBe(0);
  }
  await expect.poll(() => attempts).toHaveLength(11);
  expect(new Set(attempts).size).toBe(1);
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

test('a bulk `retry` with `--state failed` says that failed jobs need `--failed`', {
  tags: 'slow',
}, async () => {
  const { cli, node } = await openShop();
  const refuse = () => Promise.reject(new Error('no address'));
  const machine = sequence().step('send', refuse, { retries: 0, mayFail: 'always' }).done();
  const kind = defineKind({ name: 'mails', machine });
  const mails = entities(node.cluster, kind, { store: memoryStore() });
  await (await mails.create('m')).result();
  expect(await cli('retry', 'mails', '--state', 'failed', '--now', '--yes')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('only if you select it with --failed'),
  });
});

test('a bulk `retry --event` does not claim that the work has restarted', {
  tags: 'slow',
}, async () => {
  const { cli, node } = await openShop();
  const refuse = () => Promise.reject(new Error('no address'));
  const machine = sequence().step('send', refuse, { retries: 0 }).done();
  const kind = defineKind({ name: 'mails', machine });
  const mails = entities(node.cluster, kind, { store: memoryStore() });
  await mails.create('m');
  await expect.poll(() => mails.count({ status: 'halted' })).toBe(1);
  const abort = '{"type":"cancel","abort":true}';
  expect((await cli('retry', 'mails', '--halted', '--event', abort, '--yes')).stdout).toMatch(
    /^1 of 1 entity done\n"Done" means that the entity has accepted the event\./,
  );
});
