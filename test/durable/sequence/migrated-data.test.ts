/** How a migration of the context affects the input of the part in which a sequence is waiting. */
import { expect, test } from 'vitest';
import { type AnyKind, check, defineKind, migrateAll } from '../../../src/durable/index.ts';
import { type StepArgs, sequence, step } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

type Refund = { amount: number; lines: { price: number; isSent?: true }[]; memo?: string };
type Context = { input: Refund; each: { items: number[] } };
type Call = (args: StepArgs<unknown>) => Promise<void>;

const LATER = { minDelayMs: 10_000, maxDelayMs: 10_000 };
const lines = [{ price: 3 }, { price: 4 }];
const inCents = (refund: Refund) => ({ ...refund, amount: refund.amount * 100 });
const ofInput = (change: (refund: Refund) => object) => ({
  context: (old: Context) => ({ ...old, input: change(old.input) }),
});
const linesInCents = ofInput((old) => ({
  ...old,
  lines: old.lines.map(({ price }) => ({ price: price * 100 })),
}));

/** Deploys the migrations while `pay` waits for its second attempt. */
async function deployWithAllNotes(
  migrations: readonly object[],
  build = (call: Call): AnyKind['machine'] => sequence<Refund>().step('pay', call, LATER).done(),
  isRewritten = false,
) {
  const inputs: unknown[] = [];
  const old = defineKind({
    name: 'refunds',
    machine: build(() => Promise.reject(new Error('503'))),
  });
  const next = defineKind({
    name: 'refunds',
    machine: build(async ({ input }) => void inputs.push(input)),
    version: migrations.length + 1,
    migrate: Object.fromEntries(migrations.map((each, at) => [at + 1, each])),
  });
  const site = await KindNode.start([old]);
  await site.create(old, 'r', structuredClone({ amount: 7, lines }));
  const options = { store: site.sim.store };
  const { ok, warnings, notes = [] } = await site.sim.settle(check(next, options));
  expect([ok, warnings]).toEqual([true, []]);
  site.kinds = [next];
  await site.crash();
  if (isRewritten) await site.sim.settle(migrateAll(next, options));
  await site.sim.skip(20_000);
  return { inputs, notes };
}

/**
 * Like `deployWithAllNotes`, but keeps only the notes about data that the migrations have not
 * converted.
 */
async function deploy(...given: Parameters<typeof deployWithAllNotes>) {
  const { inputs, notes } = await deployWithAllNotes(...given);
  return { inputs, notes: notes.filter((note) => !note.includes('with a migrated')) };
}

test('`check` names a waiting step and the paths in its input that a migration will change, unless `inputs` covers the step', async () => {
  expect((await deployWithAllNotes([ofInput(inCents), linesInCents])).notes).toEqual([
    expect.stringContaining(
      'will run `pay` with a migrated `input.amount`, `input.lines[].price`: if the step expects the old values, add `inputs: { pay: (old) => old }`',
    ),
  ]);
  const kept = { ...ofInput(inCents), inputs: { pay: (old: Refund) => old } };
  expect(await deployWithAllNotes([kept])).toEqual({ inputs: [{ amount: 7, lines }], notes: [] });
});

test.for<[string, object[], object]>([
  ['a changed value', [ofInput(inCents)], { amount: 700, lines }],
  ['an added field', [ofInput((old) => ({ ...old, memo: 'x' }))], { amount: 7, lines, memo: 'x' }],
  [
    'a change in place',
    [ofInput((old) => Object.assign(old, { amount: 8 }))],
    { amount: 8, lines },
  ],
  [
    'a migration function',
    [(old: { context: Context }) => ({ ...old, context: ofInput(inCents).context(old.context) })],
    { amount: 700, lines },
  ],
  [
    'only `inputs`, if that names it',
    [{ ...ofInput(inCents), inputs: { pay: (old: Refund) => old } }],
    { amount: 7, lines },
  ],
  [
    'each migration of a chain once',
    [ofInput(inCents), { ...ofInput(inCents), inputs: { pay: inCents } }, {}, ofInput(inCents)],
    { amount: 7_000_000, lines },
  ],
  [
    'one conversion, if `inputs` comes two versions later',
    [ofInput(inCents), {}, { inputs: { pay: inCents } }],
    { amount: 700, lines },
  ],
  [
    'one conversion, if `inputs` follows another `context`',
    [ofInput(inCents), ofInput((old) => old), { inputs: { pay: inCents } }],
    { amount: 700, lines },
  ],
  [
    'one conversion, if a later migration has both and catches up',
    [
      ofInput(inCents),
      { ...ofInput(inCents), inputs: { pay: (old: Refund) => inCents(inCents(old)) } },
    ],
    { amount: 70_000, lines },
  ],
  [
    'a change beside that of an earlier `inputs`',
    [{ inputs: { pay: (old: Refund) => ({ ...old, lines: [] }) } }, ofInput(inCents)],
    { amount: 700, lines: [] },
  ],
])(
  'the input of a waiting step after a migration of the context reflects %s',
  async ([, migrations, input]) => {
    expect(await deploy(migrations)).toStrictEqual({ inputs: [input], notes: [] });
  },
);

const withoutLines = ({ amount }: Refund) => ({ amount: amount * 100 });
const KEPT_LINES =
  '1 will run `pay` with the removed field `lines`: if the step must not get it, convert the input in `inputs`';

test.for<[string, object[], object, string[]]>([
  ['stays in the input', [ofInput(withoutLines)], { amount: 700, lines }, [KEPT_LINES]],
  [
    'does not keep a later `inputs` from getting the converted input',
    [ofInput(withoutLines), { ...ofInput(inCents), inputs: { pay: inCents } }],
    { amount: 70_000, lines },
    [KEPT_LINES],
  ],
  [
    'leaves the input through `inputs`',
    [{ ...ofInput(withoutLines), inputs: { pay: withoutLines } }],
    { amount: 700 },
    [],
  ],
])(
  'for a waiting step, a field that a migration removes from the context %s',
  async ([, migrations, input, notes]) => {
    expect(await deploy(migrations)).toStrictEqual({ inputs: [input], notes });
  },
);

const withoutPrices = ofInput((old) => ({ ...inCents(old), lines: [{}, {}] }));
const KEPT_PRICE = KEPT_LINES.replace('`lines`', '`lines.0.price`');

test.for<[string, object[], object, string[]]>([
  ['stays in the input', [withoutPrices], { amount: 700, lines }, [KEPT_PRICE]],
  [
    'does not keep a later `inputs` from getting the converted input',
    [withoutPrices, { ...ofInput(inCents), inputs: { pay: inCents } }],
    { amount: 70_000, lines },
    [KEPT_PRICE],
  ],
  [
    'does not stay beside its new name',
    [ofInput((old) => ({ ...old, lines: [{ euros: 3 }, { euros: 4 }] }))],
    { amount: 7, lines: [{ euros: 3 }, { euros: 4 }] },
    [],
  ],
  [
    'leaves the input with its item',
    [ofInput((old) => ({ ...old, lines: old.lines.slice(0, 1) }))],
    { amount: 7, lines: [{ price: 3 }] },
    [],
  ],
])(
  'for a waiting step, a nested field that a migration removes from the context %s',
  async ([, migrations, input, notes]) => {
    expect(await deploy(migrations)).toStrictEqual({ inputs: [input], notes });
  },
);

test("a waiting step's value is converted only once if one migration converts it in the context and the next removes it and has `inputs`", async () => {
  const removing = { ...ofInput((old) => ({ lines: old.lines })), inputs: { pay: inCents } };
  expect((await deploy([ofInput(inCents), removing])).inputs).toEqual([{ amount: 700, lines }]);
});

test('`check` notes a change of the context that the `inputs` of a later migration does not apply', async () => {
  const pay = (old: Refund) => ({ ...old, memo: 'x' });
  expect(await deploy([ofInput(inCents), { ...linesInCents, inputs: { pay } }])).toEqual({
    inputs: [{ amount: 7, lines, memo: 'x' }],
    notes: [OTHER_INPUT],
  });
});

test('migrateAll converts the input of a waiting step once', async () => {
  expect((await deploy([ofInput(inCents)], undefined, true)).inputs).toEqual([
    { amount: 700, lines },
  ]);
});

const changingInput = (change: (refund: Refund) => void) => (call: Call) =>
  sequence<Refund>()
    .step(
      'pay',
      (args) => {
        if (args.attempt === 1) change(args.input);
        return call(args);
      },
      LATER,
    )
    .done();

test('fields that an attempt has added to the items of its input survive a migration of those items', async () => {
  const marking = changingInput((refund) =>
    Object.assign(refund, { lines: refund.lines.with(0, { price: 3, isSent: true }) }),
  );
  expect(await deploy([linesInCents], marking)).toEqual({
    inputs: [{ amount: 7, lines: [{ price: 300, isSent: true }, { price: 400 }] }],
    notes: [],
  });
});

test('a list that an attempt has extended in its input is not replaced by a migration, and `check` names the unmigrated list', async () => {
  const adding = changingInput((refund) =>
    Object.assign(refund, { lines: [...refund.lines, { price: 9 }] }),
  );
  expect(await deploy([linesInCents], adding)).toEqual({
    inputs: [{ amount: 7, lines: [...lines, { price: 9 }] }],
    notes: [
      '1 will run `pay` with an unmigrated `input.lines`, which already differed from the context before the migration: convert it in `inputs`',
    ],
  });
});

const OTHER_INPUT =
  '1 will run `pay` with an input that differs from the one computed from the migrated data: convert it in `inputs`';
const OTHER_ITEMS =
  '1 will run `pay` with items that differ from those computed from the migrated data: convert `each.items` in `context`, and the current item in `inputs`';
const inputs = { pay: (old: number) => old * 100 };

test.for<[string, (old: Refund) => Refund, number, string[]]>([
  ['completes', inCents, 700, []],
  ['misses', (old) => old, 7, [OTHER_INPUT]],
])(
  '`check` adds a note only if `inputs` omits an earlier change of the context (here it %s that change)',
  async ([, pay, amount, notes]) => {
    expect(await deploy([ofInput(inCents), { inputs: { pay } }])).toEqual({
      inputs: [{ amount, lines }],
      notes,
    });
  },
);

const withItems = {
  context: (old: Context) => ({
    ...linesInCents.context(old),
    each: { ...old.each, items: old.each.items.map(inputs.pay) },
  }),
};

test.for<[string, object, number[], string[]]>([
  ['misses its input', ofInput(inCents), [7], [OTHER_INPUT]],
  ['converts its input', { ...ofInput(inCents), inputs }, [700], []],
  ['changes other data', linesInCents, [7], []],
])(
  'for a waiting `invoke`, `check` adds a note only if its input is left unconverted (the migration %s)',
  async ([, migration, ...expected]) => {
    const build = (call: Call) =>
      sequence<Refund>()
        .invoke('pay', ({ amount }) => amount, step(call, LATER))
        .done();
    expect(Object.values(await deploy([migration], build))).toEqual(expected);
  },
);

test.for<[string, object, number[], string[]]>([
  ['misses all items', linesInCents, [3, 4], [OTHER_ITEMS]],
  ['misses the later items', { ...linesInCents, inputs }, [300, 4], [OTHER_ITEMS]],
  ['misses the current item', withItems, [3, 400], [OTHER_INPUT]],
  ['converts all items', { ...withItems, inputs }, [300, 400], []],
  ['changes other data', ofInput(inCents), [3, 4], []],
])(
  'for a waiting `each`, `check` adds a note only if some item is left unconverted (the migration %s)',
  async ([, migration, ...expected]) => {
    const build = (call: Call) =>
      sequence<Refund>()
        .each('pay', (refund) => refund.lines.map(({ price }) => price), call, LATER)
        .done();
    expect(Object.values(await deploy([migration], build))).toEqual(expected);
  },
);
