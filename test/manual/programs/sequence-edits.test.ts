/** Runs each row of the guide's table of edits through a rolling deploy and a rolling rollback. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, sequence } from '../../../src/machine.ts';
import { startFleet } from '../../durable/versions/fleet.ts';
import { load, replaced, sourceOf } from './load-source.ts';

type Input = { id: string; waitsIn?: string; gift?: string };
type Data = Input & Record<string, unknown>;
const RETRIES = { retries: Number.POSITIVE_INFINITY, minDelayMs: 2_000, maxDelayMs: 2_000 };

/** Records the successful calls of each job. The new code records its calls in capital letters. */
class CallRecorder {
  readonly calls = new Map<string, string[]>();
  /** The idempotency keys with which each job has called the step in which it waits. */
  readonly keys = new Map<string, Set<string>>();
  /** While this is set, the step that a job names in `waitsIn` fails. */
  isDown = true;

  /** `reads` names a field of the step's input, whose value is recorded with the call. */
  run(call: string, reads?: string) {
    return ({ input, key }: StepArgs<Data>) => {
      if (input.waitsIn === call.toLowerCase()) {
        this.keys.set(input.id, (this.keys.get(input.id) ?? new Set<string>()).add(key));
        if (this.isDown) throw new Error('503');
      }
      const text = reads ? `${call}(${input[reads]})` : call;
      this.calls.set(input.id, [...(this.calls.get(input.id) ?? []), text]);
      return 'ok';
    };
  }

  /** Each step is a name as for `run`, or the arguments of `step`. */
  kind(
    steps: readonly (string | readonly [string, unknown, object?])[],
    options: object = {},
  ): AnyKind {
    let builder: object = sequence();
    for (const each of steps) {
      const [name, run, more] =
        typeof each === 'string' ? [each.toLowerCase(), this.run(each)] : each;
      builder = Reflect.get(builder, 'step')(name, run, { ...RETRIES, ...more });
    }
    return defineKind({ name: 'jobs', machine: Reflect.get(builder, 'done')(), ...options });
  }
}

interface Edit {
  /** Default: the steps `pay`, `audit` and `ship`. */
  readonly before?: AnyKind;
  /** The new code creates its jobs in the first of these kinds. */
  readonly after: readonly [AnyKind, ...AnyKind[]];
  /** The code of the rollback. Default: `before`. */
  readonly back?: AnyKind;
  /** The steps in which jobs wait during the rollback. */
  readonly waitsIn: readonly string[];
}

/**
 * Replaces two workers one at a time, rolls them back in the same way, and deploys again. Returns
 * the distinct histories of each group of jobs.
 */
async function deployAndRollBack(shop: CallRecorder, edit: Edit) {
  const { before = shop.kind(['pay', 'audit', 'ship']), after, back = before, waitsIn } = edit;
  const { sim, of, start, stop, add } = await startFleet();
  const { name } = after[0];
  const historiesOf = (keys: readonly string[]) =>
    [...new Set(keys.map((key) => shop.calls.get(key)?.join(' ') ?? ''))].sort().join(' | ');
  const addWaiting = async (kind: string, prefix: string, steps: readonly string[], input = {}) => {
    shop.isDown = true;
    const groups: string[][] = [];
    for (const step of steps)
      groups.push(await add(kind, prefix + step, { ...input, waitsIn: step }));
    await sim.advance(1_000);
    return groups;
  };
  const finish = async (groups: readonly string[][]) => {
    shop.isDown = false;
    await sim.advance(20_000);
    return groups.map(historiesOf);
  };
  const gift = { gift: 'card' };
  const runNew = async (prefix: string) => {
    const keys: string[] = [];
    // The first jobs follow the start of a node at once, and the others find the shards balanced.
    for (const round of [1, 2]) {
      keys.push(...(await add(name, prefix + round, gift)));
      await sim.advance(10_000);
    }
    return historiesOf(keys);
  };

  for (const node of ['n2', 'n3']) await start(node, before);
  const early = await addWaiting('jobs', 'early', ['pay', 'audit', 'ship']);
  await start('n4', ...after);
  const addedInDeploy = await runNew('deploy');
  await stop('n2');
  await start('n5', ...after);
  await stop('n3');
  const waitedInDeploy = await finish(early);

  const late = await addWaiting(name, 'late', waitsIn, gift);
  await start('n2', back);
  await stop('n4');
  const addedInRollback = await runNew('rollback');
  await start('n3', back);
  await stop('n5');
  const waitedInRollback = await finish(late);
  const halted = await sim.settle(of('jobs').list({ status: 'halted' }));

  await start('n4', ...after);
  const deployedAgain = await finish(late);
  for (const kind of after) {
    const counts = [of(kind.name).count({ in: 'done' }), of(kind.name).count()];
    const [done, all] = await sim.settle(Promise.all(counts));
    expect(done, 'all jobs are done in the end').toBe(all);
  }
  expect(new Set([...shop.keys.values()].map(({ size }) => size))).toEqual(new Set([1]));
  return {
    addedInDeploy,
    waitedInDeploy,
    addedInRollback,
    waitedInRollback,
    ...(halted.length > 0 && { unreadable: [halted.length, halted[0]?.halted] }),
    ...(`${deployedAgain}` !== `${waitedInRollback}` && { deployedAgain }),
  };
}

const MINOR = { minorVersion: 1 };
const ALL_NEW = 'PAY AUDIT SHIP';
const CONTINUED = [ALL_NEW, 'pay AUDIT SHIP', 'pay audit SHIP'];
const added = (history: string) => ({ addedInDeploy: history, addedInRollback: history });
const IN_LOST_PART = [
  16,
  expect.stringContaining('which is gone: deploy the code with that part again'),
];
const MIGRATIONS = blockOf('docs/reference/steps.md', 'renameAudit');

async function renaming(shop: CallRecorder): Promise<Edit> {
  const { renameAudit } = await load({ 'rename.ts': MIGRATIONS });
  const steps = ['PAY', ['log', shop.run('AUDIT')], 'SHIP'] as const;
  return {
    after: [shop.kind(steps, { version: 2, migrate: { 1: renameAudit } })],
    waitsIn: ['audit', 'ship'],
  };
}

const ROWS: Record<string, [(shop: CallRecorder) => Edit | Promise<Edit>, object]> = {
  "Change a step's code": [
    (shop) => ({ after: [shop.kind(['pay', 'audit', 'SHIP'])], waitsIn: ['ship'] }),
    {
      ...added('pay audit SHIP | pay audit ship'),
      waitedInDeploy: ['pay audit SHIP', 'pay audit SHIP', 'pay audit SHIP'],
      waitedInRollback: ['pay audit ship'],
    },
  ],
  'Append a part': [
    (shop) => ({
      after: [shop.kind(['PAY', 'AUDIT', 'SHIP', 'MAIL'], MINOR)],
      waitsIn: ['ship', 'mail'],
    }),
    {
      ...added('PAY AUDIT SHIP MAIL'),
      waitedInDeploy: ['PAY AUDIT SHIP MAIL', 'pay AUDIT SHIP MAIL', 'pay audit SHIP MAIL'],
      waitedInRollback: ['PAY AUDIT ship', ALL_NEW],
      unreadable: IN_LOST_PART,
      deployedAgain: ['PAY AUDIT ship', 'PAY AUDIT SHIP MAIL'],
    },
  ],
  'Insert a part': [
    (shop) => {
      const tax = ['tax', shop.run('TAX'), { ifPassed: 'none' }] as const;
      const kind = shop.kind(['PAY', tax, 'AUDIT', ['ship', shop.run('SHIP', 'tax')]], MINOR);
      return { after: [kind], waitsIn: ['pay', 'tax', 'ship'] };
    },
    {
      ...added('PAY TAX AUDIT SHIP(ok)'),
      waitedInDeploy: ['PAY TAX AUDIT SHIP(ok)', 'pay AUDIT SHIP(none)', 'pay audit SHIP(none)'],
      waitedInRollback: ['pay audit ship', 'PAY', 'PAY TAX AUDIT ship'],
      unreadable: IN_LOST_PART,
      deployedAgain: ['pay audit ship', 'PAY TAX AUDIT SHIP(ok)', 'PAY TAX AUDIT ship'],
    },
  ],
  'Add a field to the input': [
    (shop) => ({
      after: [shop.kind(['PAY', 'AUDIT', ['ship', shop.run('SHIP', 'gift')]], MINOR)],
      waitsIn: ['ship'],
    }),
    {
      ...added('PAY AUDIT SHIP(card)'),
      waitedInDeploy: CONTINUED.map((history) => `${history}(undefined)`),
      waitedInRollback: ['PAY AUDIT ship'],
    },
  ],
  'Remove a step': [
    (shop) => ({
      before: shop.kind(['pay', 'audit', ['ship', shop.run('ship', 'audit')]]),
      after: [shop.kind(['PAY', ['audit', () => {}], 'SHIP'], MINOR)],
      waitsIn: ['pay', 'ship'],
    }),
    {
      ...added('PAY SHIP'),
      waitedInDeploy: ['PAY SHIP', 'pay SHIP', 'pay audit SHIP'],
      waitedInRollback: ['pay audit ship(ok)', 'PAY ship(undefined)'],
    },
  ],
  'Rename a step': [
    renaming,
    {
      ...added(ALL_NEW),
      waitedInDeploy: CONTINUED,
      waitedInRollback: ['PAY', 'PAY AUDIT'],
      unreadable: [32, expect.stringContaining('no migration from version 2 to 1')],
      deployedAgain: [ALL_NEW, ALL_NEW],
    },
  ],
  'Reorder parts': [
    (shop) => ({
      after: [
        shop.kind(['AUDIT', 'PAY', 'SHIP'], { name: 'jobs2' }),
        shop.kind(['PAY', 'AUDIT', 'SHIP']),
      ],
      waitsIn: ['pay'],
    }),
    {
      ...added('AUDIT PAY SHIP'),
      waitedInDeploy: CONTINUED,
      waitedInRollback: ['AUDIT'],
      deployedAgain: ['AUDIT PAY SHIP'],
    },
  ],
};

test('each row of the table of edits has a scenario', () => {
  const page = sourceOf('docs/entities/changing-a-machine.md');
  const rows = /^\| Edit .*?(?=\n\n)/ms.exec(page)?.[0].split('\n').slice(2);
  expect(rows?.map((row) => row.split('|')[1]?.trim())).toEqual(Object.keys(ROWS));
});

test.for(Object.entries(ROWS))(
  'the edit "%s" does what its row says in a deploy and a rollback',
  async ([, [editOf, expected]]) => {
    const shop = new CallRecorder();
    expect(await deployAndRollBack(shop, await editOf(shop))).toEqual(expected);
  },
);

test('after a step was renamed, a rollback with the reverse migration finishes all jobs', async () => {
  const shop = new CallRecorder();
  const names = replaced(MIGRATIONS, /audit: 'log'/g, "log: 'audit'");
  const { renameAudit } = await load({
    'back.ts': replaced(names, "'audit' ? 'log'", "'log' ? 'audit'"),
  });
  const back = shop.kind(['pay', 'audit', 'ship'], { migrate: { 2: renameAudit } });
  expect(await deployAndRollBack(shop, { ...(await renaming(shop)), back })).toEqual({
    ...added(ALL_NEW),
    waitedInDeploy: CONTINUED,
    waitedInRollback: ['PAY audit ship', 'PAY AUDIT ship'],
  });
});

test('without a higher `minorVersion`, an appended part is refused beside old nodes', async () => {
  const shop = new CallRecorder();
  const after = [shop.kind(['pay', 'audit', 'ship', 'MAIL'])] as const;
  await expect(deployAndRollBack(shop, { after, waitsIn: [] })).rejects.toThrow(
    "without the new part 'mail': give the kind minorVersion: 1",
  );
});
