/** What the commands say before and after they discard an output that a halt has kept. */
import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

/** `bills/b` has halted after its step, in a function that throws until `world.isFixed`. */
async function haltedBill(name = 'charge') {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const world = { charges: 0, isFixed: false };
  const machine = sequence()
    .step(name as 'charge', async () => `receipt-${++world.charges}`)
    .sleep('grace', () => (world.isFixed ? 0 : JSON.parse('')))
    .done();
  const bill = await entities(node.cluster, defineKind({ name: 'bills', machine })).create('b');
  await expect.poll(() => bill.snapshot()).toHaveProperty('halted');
  const cli = (line: string) => callProgram([...line.split(' '), '--seed', node.id]);
  return { world, bill, cli };
}

test.for(['bills/b', 'bills --halted --yes'])('`retry %s` reports a second call', async (args) => {
  const { world, bill, cli } = await haltedBill();
  const stderr = expect.stringContaining('a successful step was not used in bills/b');
  expect(await cli(`retry ${args} --strict`)).toMatchObject({ code: 0, stderr });
  await expect.poll(() => bill.snapshot()).toHaveProperty('halted');
  world.isFixed = true;
  expect(await cli(`retry ${args}`)).not.toMatchObject({ stderr });
  expect(world.charges).toBe(2);
});

test.for([
  ['retry bills --halted', 'A retry before the fix may call the step again.'],
  ['resolve bills/b charge --error no', "This replaces its kept output 'receipt-1'."],
  ['repair bills/b {"input":{"zip":1}}', 'This repair discards its kept output'],
] as const)('`%s` names the output before it asks', async ([line, text]) => {
  const { cli } = await haltedBill();
  expect(await cli(line)).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
});

test('a cancelled sequence stores the kept output, without a second call', async () => {
  const { world, bill, cli } = await haltedBill();
  await cli('retry bills/b --event cancel');
  expect([await bill.result(), world.charges]).toEqual([{ outcome: 'cancelled' }, 1]);
  expect(await bill.snapshot()).toHaveProperty('context.results.charge', 'receipt-1');
});

test('`show` hides the output of a step whose name is that of a secret', async () => {
  const { cli } = await haltedBill('accessToken');
  expect((await cli('show bills/b')).stdout).toContain("accessToken: output '[hidden]'");
});
