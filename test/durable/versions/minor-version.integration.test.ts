import { expect, test } from 'vitest';
import { check, defineKind, migrateAll } from '../../../src/durable/index.ts';
import { cron, sequence } from '../../../src/machine.ts';
import { startFleet } from './fleet.ts';

const steps = sequence().step('send', () => {});
const plain = { name: 'jobs', machine: steps.done() };
const refusal = (text: string) =>
  expect.objectContaining({
    name: 'InvalidEntityOptionError',
    message: expect.stringContaining(text),
  });

test.for([-1, 1.5, '1', null, Number.NaN, 2 ** 32])(
  '`defineKind` refuses the minorVersion %j',
  (value) => {
    expect(() => defineKind({ ...plain, minorVersion: value as number })).toThrow(
      refusal('minorVersion must be a whole number from 0 to 4294967295'),
    );
  },
);

test('a very high `version` is refused only with a `minorVersion` above 0', () => {
  const kindWith = (minorVersion: number) =>
    defineKind({ ...plain, version: 2 ** 21, minorVersion });
  expect(() => kindWith(1)).toThrow(refusal('version must be below 2097152'));
  expect(kindWith(0).version).toBe(2_097_152);
});

const HIGHEST = { version: 2 ** 21 - 1, minorVersion: 2 ** 32 - 1 };

test.for<[object, object, string[]]>([
  [{}, { minorVersion: 0 }, ['first', 'second']],
  [{}, { minorVersion: 1 }, ['second']],
  [{ minorVersion: 10 }, { minorVersion: 9 }, ['first']],
  [{ minorVersion: 2 ** 32 - 1 }, { version: 2 }, ['second']],
  [{ ...HIGHEST, minorVersion: 2 ** 32 - 2 }, HIGHEST, ['second']],
])(
  'if the first node has %j and the second %j, jobs run on %j',
  async ([first, second, expected]) => {
    const ran = new Set<string>();
    const kindOf = (node: string, options: object) =>
      defineKind({
        name: 'jobs',
        machine: sequence()
          .step('send', () => void ran.add(node))
          .done(),
        ...options,
      });
    const { sim, start, add } = await startFleet();
    await start('n2', kindOf('first', first));
    await start('n3', kindOf('second', second));
    await sim.advance(10_000);
    await add('jobs', 'a');
    await sim.advance(1_000);
    expect([...ran].sort()).toEqual(expected);
  },
);

test.for(['n2', 'n3'])(
  'the schedule of %s applies while it has the higher `minorVersion`, and the other node runs jobs after its crash',
  async (newer) => {
    const runs: string[] = [];
    const kindOf = (minorVersion: number, pattern: string) => {
      const machine = sequence<{ scheduledAt: number }>()
        .step('run', () => void runs.push(pattern))
        .done();
      return defineKind({ name: 'jobs', machine, minorVersion, schedule: cron(pattern, 'UTC') });
    };
    const { sim, start, add } = await startFleet();
    for (const node of ['n2', 'n3'])
      await start(node, node === newer ? kindOf(1, '* * * * *') : kindOf(0, '0 0 29 2 *'));
    await sim.advance(120_000);
    expect(runs.splice(0)).toEqual(['* * * * *', '* * * * *']);
    sim.kill(newer);
    await sim.advance(30_000);
    await add('jobs', 'a', {}, 1);
    await sim.advance(1_000);
    expect(runs).toEqual(['0 0 29 2 *']);
  },
);

test('`migrateAll` rewrites entities while a node with a `minorVersion` serves them', async () => {
  const { sim, start, stop, add } = await startFleet();
  await start('n2', defineKind(plain));
  await add('jobs', 'a');
  await sim.advance(1_000);
  await stop('n2');
  const kind = defineKind({ ...plain, version: 2, minorVersion: 1, migrate: { 1: {} } });
  await start('n3', kind);
  expect(await sim.settle(migrateAll(kind, { store: sim.store }))).toMatchObject({
    ok: true,
    migrated: 16,
  });
});

test('`check` passes, and notes each part without which jobs are done, but not for jobs that ended early', async () => {
  const before = sequence<{ isWanted?: boolean }>()
    .step('find', ({ input }) => input.isWanted)
    .endUnless('find')
    .each(
      'send',
      () => [],
      () => {},
    );
  const { sim, start, add } = await startFleet();
  const old = defineKind({ name: 'jobs', machine: before.done() });
  await start('n2', old);
  await add('jobs', 'done', { isWanted: true }, 2);
  await add('jobs', 'ended');
  await sim.advance(1_000);
  expect((await sim.settle(check(old, { store: sim.store }))).notes).toBeUndefined();
  const machine = before
    .sleep('rest', 1)
    .step('log', () => {})
    .done();
  expect(
    await sim.settle(
      check(defineKind({ name: 'jobs', machine, minorVersion: 1 }), { store: sim.store }),
    ),
  ).toMatchObject({
    ok: true,
    warnings: [],
    notes: [
      expect.stringMatching(/^2 have finished without `rest`.*minorVersion/),
      expect.stringMatching(/^2 have finished without `log`/),
    ],
  });
});
