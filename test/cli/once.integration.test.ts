/** `resolve` and `retry` for calls that must not be repeated. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { describe } from '../../src/api/reports/log.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { typed } from './shop.ts';

/** An order that Ann's payment has halted, while Bob's was under way. */
async function haltedOrder() {
  const calls: string[] = [];
  const pay = step<void, string>(
    async ({ input, attempt }) => {
      calls.push(input);
      if (input === 'bob') await new Promise(() => {});
      if (attempt === 1) throw new Error('no response');
    },
    { atMostOnce: true, key: ({ input }) => `pay-${input}` },
  );
  const invoke = (id: string) => ({ id, src: 'pay', input: id, onDone: {} }) as const;
  const machine = setup({ actors: { pay } }).createMachine({
    invoke: [invoke('ann'), invoke('bob')],
  });
  const node = await LocalNode.start({ guestsMayManage: true, store: memoryStore() });
  const logged: string[] = [];
  node.cluster.events$.subscribe((event) => {
    if (event.type === 'entity.halted') logged.push(describe(event));
  });
  const order = await entities(node.cluster, defineKind({ name: 'orders', machine })).create('o');
  const halted = async () => (await order.snapshot())?.halted;
  await expect.poll(halted).toBeDefined();
  const cli = (...args: readonly string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id });
  const resolve = (...args: readonly string[]) =>
    cli('resolve', 'orders/o', ...args, '--output', 'null', '--yes');
  const answering = (answer: string, ...args: readonly string[]) =>
    callProgram(args, { CHARTMESH_SEEDS: node.id }, typed(answer, true));
  return { calls, answering, cli, resolve, halted, logged };
}

test('`resolve` refuses a wrong `--idempotency-key`, and names another step that still keeps the entity halted', async () => {
  const { calls, resolve, halted } = await haltedOrder();
  expect(await resolve('ann', '--idempotency-key', 'pay-bob')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('has the idempotency key "pay-ann", and not "pay-bob"'),
  });
  expect(await resolve('ann', '--idempotency-key', '')).toMatchObject({ code: 2 });
  expect(await resolve('ann', '--idempotency-key', 'pay-ann')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/is resolved\nThe entity stays halted, .* the step "bob"/),
  });
  expect((await resolve('bob')).stdout).toBe('the step bob of orders/o is resolved\nIt went on.\n');
  expect([calls, await halted()]).toEqual([['ann', 'bob'], undefined]);
});

test('`retry` repeats an `atMostOnce` step only after an interactive confirmation, and not for `--yes`', async () => {
  const { calls, answering, cli, resolve } = await haltedOrder();
  expect((await answering('n\n', 'retry', 'orders/o')).stderr).toContain(
    'Also ask the provider about the step "bob", for which no result is stored either.',
  );
  await resolve('bob');
  expect(await cli('retry', 'orders', '--halted', '--yes')).toMatchObject({ code: 1 });
  expect(await cli('retry', 'orders/o')).toMatchObject({ code: 2 });
  expect(await cli('retry', 'orders/o', '--yes')).toMatchObject({ code: 2 });
  expect(await answering('n\n', 'retry', 'orders/o', '--yes')).toMatchObject({ code: 1 });
  expect(calls).toEqual(['ann', 'bob']);
  expect(await answering('y\n', 'retry', 'orders/o')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(
      'the step ann will be called again, after attempt 1; idempotency key: pay-ann\nGo on?',
    ),
  });
  expect(calls).toEqual(['ann', 'bob', 'ann']);
});

test('the log, `show` and `resolve` warn that an atMostOnce call may have taken effect', async () => {
  const warning =
    'The `atMostOnce` call of the step "ann" may have taken effect. Ask the provider, and record the outcome with `resolve`.';
  const { cli, resolve, logged } = await haltedOrder();
  expect(logged).toEqual([`entity orders/o is halted: Error: no response. ${warning}`]);
  const { stdout } = await cli('show', 'orders/o');
  expect(stdout).toContain(`\n${warning}\nAlso ask the provider about the step "bob",`);
  expect(stdout).toContain('\nstopped: pay (2 times)\n');
  expect(stdout).toContain(
    'only if the provider has not carried out the call: chartmesh retry orders/o\n',
  );
  expect((await resolve('bob')).stdout).toContain(`"ann" is unknown. ${warning} It had halted`);
  expect(logged.join()).not.toContain('call retry(key)');
});

test('`show` stops warning that an `atMostOnce` call may have taken effect once that step is resolved', async () => {
  const { cli, resolve } = await haltedOrder();
  await resolve('ann');
  expect((await cli('show', 'orders/o')).stdout).not.toContain('may have taken effect');
});
