/**
 * If an entity halts right after a successful step, the output of that step is kept. These tests
 * cover what the commands print before and after they discard such an output.
 */
import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

/** `bills/b` has halted after its step, in a function that throws until `world.isFixed`. */
async function haltedBill(name = 'charge', atMostOnce = false) {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const world = { charges: 0, isFixed: false };
  // The step returns only after the running command has ended, because that command would fail if
  // the bill halted again before its reply.
  let command: ReturnType<typeof callProgram> | undefined;
  const charge = async () => {
    const receipt = `receipt-${++world.charges}`;
    await command;
    return receipt;
  };
  const machine = sequence()
    .step(name as 'charge', charge, { atMostOnce })
    .sleep('grace', () => (world.isFixed ? 0 : JSON.parse('')))
    .done();
  const bill = await entities(node.cluster, defineKind({ name: 'bills', machine })).create('b');
  await expect.poll(() => bill.snapshot()).toHaveProperty('halted');
  const cli = (line: string) => {
    command = callProgram([...line.split(' '), '--seed', node.id]);
    return command;
  };
  return { world, bill, cli };
}

test.for(['bills/b', 'bills --halted --yes'])(
  '`retry %s` does not call a successful step again, and names `--outputs discard` if the entity stays halted',
  async (args) => {
    const { world, bill, cli } = await haltedBill();
    const { code, stdout, stderr } = await cli(`retry ${args}`);
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('--outputs discard')]);
    world.isFixed = true;
    expect(await cli(`retry ${args}`)).toMatchObject({ code: 0 });
    expect([await bill.result(), world.charges]).toMatchObject([{ outcome: 'done' }, 1]);
  },
);

test.for([
  ['retry bills --halted', 'A retry uses it without a second call'],
  ['resolve bills/b charge --error no', "This replaces its kept output 'receipt-1'."],
  ['repair bills/b {"input":{"zip":1}}', 'This repair discards its kept output'],
  ['repair bills/b {} --new-key charge', 'This repair discards its kept output'],
] as const)(
  'before it asks for confirmation, `%s` says what may happen to the kept output of a successful step',
  async ([line, text]) => {
    const { cli } = await haltedBill();
    expect(await cli(line)).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
  },
);

test("cancelling a sequence that halted after a successful step stores that step's output without calling it again", async () => {
  const { world, bill, cli } = await haltedBill();
  await cli('retry bills/b --event cancel');
  expect([await bill.result(), world.charges]).toEqual([{ outcome: 'cancelled' }, 1]);
  expect(await bill.snapshot()).toHaveProperty('context.results.charge', 'receipt-1');
});

test('`show` hides the kept output of a step with a secret-like name, such as `accessToken`', async () => {
  const { cli } = await haltedBill('accessToken');
  expect((await cli('show bills/b')).stdout).toContain("accessToken: output '[hidden]'");
});

test('a bulk retry never repeats an `atMostOnce` step, and uses its output after the fix', async () => {
  const { world, bill, cli } = await haltedBill('charge', true);
  expect((await cli('retry bills --halted --yes')).stdout).not.toContain('step again');
  world.isFixed = true;
  expect(await cli('retry bills --halted --yes')).toMatchObject({ code: 0 });
  expect([await bill.result(), world.charges]).toMatchObject([{ outcome: 'done' }, 1]);
});

test.for(['bills/b', 'bills --halted --yes'])(
  '`retry %s` keeps the output of a successful step with `--outputs use`, and repeats the step with `--outputs discard`',
  async (args) => {
    const { world, bill, cli } = await haltedBill();
    expect((await cli('show bills/b')).stdout).toContain(
      'reuse the output: chartmesh retry bills/b --outputs use',
    );
    expect([(await cli(`retry ${args} --outputs use`)).code, world.charges]).toEqual([1, 1]);
    world.isFixed = true;
    const { code, stderr } = await cli(`retry ${args} --outputs discard --reset-attempts`);
    await bill.result();
    expect([code, stderr.includes('was not used'), world.charges]).toEqual([0, false, 2]);
  },
);

test.for([
  ['retry bills/b --outputs keep', '--outputs must be use or discard, got "keep"'],
  ['retry bills/b --outputs use --event cancel', '--event cannot be combined with --outputs'],
  ['resolve bills/b charge --outputs use', '--outputs is for retry'],
] as const)('the invalid use of `--outputs` in `%s` is a usage error', async ([line, text]) => {
  const { cli } = await haltedBill();
  expect(await cli(line)).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
});
