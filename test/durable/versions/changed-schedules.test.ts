/** Nodes and `check` report schedules that the code has changed, and a migration moves them. */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, type Migrations } from '../../../src/durable/index.ts';
import { cron, now } from '../../../src/machine.ts';
import { Deploy, type LooseKind, linesOf } from './deploy.ts';

const DAY_MS = 86_400_000;
const [DAILY, MONTHLY] = ['0 6 * * *', '0 6 1 * *'];
const RESCHEDULE = { 1: { reschedule: ['next'] } };

async function deployed(pattern: string, keepAwake = ['sales']) {
  const runs: string[] = [];
  const kindWith = (text: string, keys = keepAwake, migrate?: Migrations): LooseKind => {
    const machine = setup({ delays: { next: cron(text, 'UTC') } }).createMachine({
      context: ({ input }) => ({ key: input }),
      initial: 'waiting',
      on: { look: {} },
      states: {
        waiting: {
          after: {
            next: {
              target: 'waiting',
              reenter: true,
              actions: ({ context, self }) =>
                runs.push(`${context.key} ${new Date(now(self)).toISOString().slice(5, 16)}`),
            },
          },
        },
      },
    });
    const options = { machine, keepAwake: keys, version: migrate ? 2 : 1, migrate };
    return defineKind({ name: 'reports', input: (key) => key, ...options }) as LooseKind;
  };
  const deploy = new Deploy();
  const { sim } = deploy;
  onTestFinished(() => sim.dispose());
  sim.clock.jumpWall(Date.parse('2027-03-02T12:00Z') - sim.clock.wallNow());
  await deploy.serve(kindWith(pattern));
  return { deploy, sim, kindWith, runs };
}

test('an unchanged schedule is not reported, also when it is overdue', async () => {
  const { deploy, sim, kindWith, runs } = await deployed(DAILY);
  await deploy.serve(kindWith(DAILY));
  expect(linesOf(await deploy.check(kindWith(DAILY)))).toEqual([]);
  deploy.kill();
  await sim.skip(DAY_MS);
  expect(linesOf(await deploy.check(kindWith(DAILY)))).toEqual([]);
  await deploy.serve(kindWith(DAILY));
  expect([runs, deploy.told]).toEqual([['sales 03-03T12:00'], []]);
});

test.each([
  [MONTHLY, DAILY, '2027-04-01T06:00Z', '2027-03-03T06:00Z'],
  [DAILY, MONTHLY, '2027-03-03T06:00Z', '2027-04-01T06:00Z'],
])(
  'a change of a `cron` delay from %s to %s is reported outside `keepAwake`, and does not move the stored deadline',
  async (old, next, due, match) => {
    const { deploy, sim, kindWith } = await deployed(old, []);
    await sim.settle(deploy.tell('reports', 'sales', ['look']));
    const remedy =
      "to move the deadline, raise version to 2, with migrate: { 1: { reschedule: ['next'] } }";
    await deploy.serve(kindWith(next));
    await sim.settle(deploy.tell('reports', 'sales', ['look']));
    expect(deploy.told).toEqual([
      expect.stringContaining(`ends at ${due}, but the next match of '${next}' in UTC is ${match}`),
    ]);
    expect(await deploy.check(kindWith(next))).toMatchObject({
      ok: true,
      warnings: [{ reason: 'changed_schedule', name: 'next', keys: ['sales'], remedy }],
    });
  },
);

test.each([
  [MONTHLY, DAILY, ['sales 03-03T06:00']],
  [DAILY, MONTHLY, []],
])(
  'an entity in `keepAwake` follows a change from %s to %s without a warning',
  async (old, next, expected) => {
    const { deploy, sim, kindWith, runs } = await deployed(old);
    expect(linesOf(await deploy.check(kindWith(next)))).toEqual([]);
    await deploy.serve(kindWith(next));
    await sim.skip(DAY_MS);
    expect([runs, deploy.told]).toEqual([expected, []]);
  },
);

test('a migration reschedules even a sleeping entity', async () => {
  const { deploy, sim, kindWith, runs } = await deployed(MONTHLY);
  await sim.settle(deploy.tell('reports', 'ann', ['look']));
  const next = kindWith(DAILY, ['sales'], RESCHEDULE);
  expect(linesOf(await deploy.check(next))).toEqual([]);
  await deploy.serve(next);
  await deploy.migrate(next);
  await sim.skip(DAY_MS);
  expect([runs.sort(), deploy.told]).toEqual([['ann 03-03T06:00', 'sales 03-03T06:00'], []]);
});

test('a migration does not skip a run that is already due', async () => {
  const { deploy, sim, kindWith, runs } = await deployed(DAILY);
  deploy.kill();
  await sim.skip(DAY_MS);
  await deploy.serve(kindWith(MONTHLY, ['sales'], RESCHEDULE));
  expect(runs).toEqual(['sales 03-03T12:00']);
});

test.each([
  ['renamed', ['revenue']],
  ['removed', []],
])('a key of keepAwake that was %s is reported until it is forgotten', async (_, keys) => {
  const { deploy, sim, kindWith, runs } = await deployed(DAILY);
  await sim.settle(deploy.tell('reports', 'ordinary', ['look']));
  const next = kindWith(DAILY, keys);
  await deploy.serve(next);
  await sim.skip(DAY_MS);
  expect(runs).toContain('sales 03-03T06:00');
  expect(deploy.told).toEqual([
    expect.stringMatching(/^entity.troubled reports\/sales: .* no longer in keepAwake/),
  ]);
  expect(linesOf(await deploy.check(next))).toEqual(['not_kept_awake keepAwake: sales']);
  expect(JSON.stringify(await deploy.check(next))).toContain('finish the deploy first');

  await sim.settle(deploy.of('reports').forget('sales'));
  await sim.settle(deploy.tell('reports', 'sales', ['look']));
  expect(linesOf(await deploy.check(next))).toEqual([]);
});

test('an existing entity whose key is added to `keepAwake` is recorded as kept awake without getting an event', async () => {
  const { deploy, sim, kindWith } = await deployed(MONTHLY, []);
  await sim.settle(deploy.tell('reports', 'sales', ['look']));
  await deploy.serve(kindWith(MONTHLY, ['sales']));
  expect(linesOf(await deploy.check(kindWith(MONTHLY)))).toEqual([
    'not_kept_awake keepAwake: sales',
  ]);
});
