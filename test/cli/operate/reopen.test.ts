import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

/** The bills `a` and `b` have failed, as each above 50 cents does, and `c` is done. */
async function failedBills(guestsMayManage = true) {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage });
  const charges: number[] = [];
  const machine = sequence<{ cents: number }>()
    .step(
      'charge',
      async ({ input: { cents } }) => {
        charges.push(cents);
        if (cents > 50) throw Object.assign(new Error('declined'), { retryable: false });
      },
      { mayFail: true },
    )
    .done();
  const bills = entities(node.cluster, defineKind({ name: 'bills', machine }));
  const amounts = Object.entries({ a: 60, b: 70, c: 10 });
  for (const [key, cents] of amounts) await (await bills.create(key, { cents })).result();
  charges.length = 0;
  const reopen = async (...args: readonly string[]) => {
    const states = ['--from', 'failed', '--to', 'charge'];
    const called = await callProgram(['reopen', ...args, ...states, '--seed', node.id]);
    await Promise.all(amounts.map(([key]) => bills.get(key).result()));
    return called;
  };
  return { node, charges, reopen };
}

const SURE = ['--accept', 'charge', '--yes'];

test.for(['bills/a', 'bills'])(
  '`reopen %s` prints a plan, and needs both `--accept` and `--yes` before it repeats a step',
  async (target) => {
    const { reopen, charges } = await failedBills();
    const { code, stderr } = await reopen(target, '--yes');
    expect(stderr).toContain('The plan for bills/a:\n  it continues in charge\n');
    expect(stderr).toContain(
      'charge starts at once, with the input { cents: 60 } and the key bills/a/',
    );
    expect(stderr).toContain('--accept charge');
    expect((await reopen(target, '--accept', 'charge')).stderr).toContain('Add --yes.');
    expect([code, charges]).toEqual([1, []]);
  },
);

test('`reopen` applies the given context changes to one entity, and a repeat says that it was already reopened', async () => {
  const { reopen, charges } = await failedBills();
  const { stdout, stderr } = await reopen('bills/a', '{"input":{"cents":6}}', ...SURE);
  expect(stderr).toContain('context.input.cents: 60 -> 6');
  expect([stdout, charges]).toEqual(['bills/a is reopened in charge\n', [6]]);
  expect((await reopen('bills/a', ...SURE)).stderr).toContain('bills/a was already reopened');
});

test('a bulk `reopen` skips and counts entities that were already reopened, unless it gets a new `--once` key', async () => {
  const { reopen, charges } = await failedBills();
  expect((await reopen('bills', '--key-prefix', 'a', ...SURE)).stdout).toBe('1 of 1 entity done\n');
  const { stdout, stderr } = await reopen('bills', ...SURE);
  expect(stdout).toBe(
    '1 of 2 entities done, 1 had already been reopened\n  1 skipped, and left in failed: bills/a\n',
  );
  expect(stderr).toMatch(/^2 entities of bills will be reopened\nThe plan for bills\/b:.*--once/s);
  expect(charges).toEqual([60, 70]);
  await reopen('bills', '--once', 'second', ...SURE);
  expect(charges).toHaveLength(4);
});

test('`reopen` refuses an entity that a filter selects, but that has finished in another state than `--from`', async () => {
  const { reopen, charges } = await failedBills();
  const { code, stderr } = await reopen('bills', '--state', 'done', ...SURE);
  expect(stderr).toContain('it has finished in "done", and not in "failed"');
  expect([code, charges]).toEqual([1, []]);
});

test('`reopen` needs `guestsMayManage`', async () => {
  const { reopen, charges } = await failedBills(false);
  expect((await reopen('bills', ...SURE)).stderr).toContain('guestsMayManage');
  expect(charges).toEqual([]);
});

test.for([
  [['bills', '--to', 'charge'], 'pass the final state with --from'],
  [['bills', '[]', '--from', 'a', '--to', 'b'], 'CHANGES must be a JSON object'],
  [['bills', '--from', 'a', '--from', 'b', '--to', 'b'], 'more than once'],
] as const)('`reopen` with the arguments %j is a usage error', async ([args, text]) => {
  const stderr = expect.stringContaining(text);
  expect(await callProgram(['reopen', ...args])).toMatchObject({ code: 2, stderr });
});

test.for(['bills/a', 'bills'])(
  '`reopen %s` refuses a change that adds a new context field, unless `--accept` names that field',
  async (target) => {
    const { reopen, charges } = await failedBills();
    const args = [target, '{"input":{"cent":6}}'];
    const refusal = {
      code: 1,
      stderr: expect.stringContaining("--accept 'charge,new:context.input.cent'"),
    };
    expect(await reopen(...args)).toMatchObject(refusal);
    expect(await reopen(...args, ...SURE)).toMatchObject(refusal);
    expect(charges).toEqual([]);
    await reopen(...args, ...SURE, '--accept', 'new:context.input.cent');
    expect(charges).toContain(60);
  },
);

test.for([
  ['faild', 'charge', 'no state "faild"; did you mean "failed"?'],
  ['failed', 'pay', 'no state "pay"; it has charge, '],
] as const)(
  '`reopen --from %s --to %s` fails for the unknown state, and suggests existing states',
  async ([from, to, text]) => {
    const { node } = await failedBills();
    const args = ['reopen', 'bills', '--from', from, '--to', to, '--seed', node.id];
    expect(await callProgram(args)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(text),
    });
  },
);
