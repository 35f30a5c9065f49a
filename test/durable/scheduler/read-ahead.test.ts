/** Groups and priorities of jobs that wait in the inbox behind a burst. */
import { expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { byTenant, type Report, reportingService, reportsOf } from './read-ahead.fixtures.ts';

const ADA = { key: 'ada', tenant: 'ada' };
const ONE_AN_HOUR = { rate: { count: 1, perMs: 3_600_000 } };

test.for([
  ['of another group', { group: byTenant }],
  [
    'of a higher priority',
    { priority: ({ input }: { input: Report }) => Number(input.key === 'ada') },
  ],
  [
    'of a lower priority under another limit',
    {
      priority: ({ input }: { input: Report }) => Number(input.key !== 'ada'),
      limit: ({ input }: { input: Report }) => limit(input.tenant, { concurrency: 5 }),
    },
  ],
] as const)('a job %s passes a burst in the inbox', async ([, options]) => {
  const { add, passing } = await reportingService({ options });
  await add(reportsOf('bulk', 1_500));
  expect(await passing(ADA)).toBeLessThan(250);
});

test.for([
  ['neither a group nor a priority', {}],
  ['a constant priority', { priority: 5 }],
] as const)(
  'jobs with %s leave the inbox oldest first, and it is never read ahead',
  async ([, options]) => {
    const { add, passing, peekedAt } = await reportingService({ options });
    await add(reportsOf('bulk', 600));
    expect(await passing(ADA)).toBeGreaterThan(550);
    expect(peekedAt).toEqual([]);
  },
);

test('the inbox is read ahead only while creations back up, and again in the next burst', async () => {
  const { sim, add, until, passing, started, peekedAt } = await reportingService();
  await add(reportsOf('few', 90));
  await until(() => started.length === 90);
  expect(peekedAt).toEqual([]);
  await add(reportsOf('bulk', 300));
  await until(() => started.length === 390);
  const count = peekedAt.length;
  await sim.advance(10_000);
  expect([count > 0, peekedAt.length - count]).toEqual([true, 0]);
  await add(reportsOf('more', 1_000));
  expect(await passing(ADA)).toBeLessThan(250);
});

test('the limit starts jobs while a burst leaves the inbox, because the load window stays small', async () => {
  const { sim, add, started } = await reportingService({ writeMs: 1 });
  await add(reportsOf('bulk', 2_500));
  await sim.advance(2_000);
  expect(started.length).toBeGreaterThan(80);
});

test('a job passes a burst after a read has failed', async () => {
  let reads = 0;
  const beforePeek = () => {
    if (++reads === 2) throw new Error('the connection was reset');
  };
  const { add, passing } = await reportingService({ beforePeek });
  await add(reportsOf('bulk', 1_500));
  expect([(await passing(ADA)) < 300, reads > 2]).toEqual([true, true]);
});

test('slow reads that find nothing are spaced by their duration', async () => {
  const { sim, add, peekedAt } = await reportingService({
    writeMs: 20,
    beforePeek: (sleep) => sleep(1_000),
  });
  await add(reportsOf('bulk', 1_500));
  await sim.advance(3_000);
  const before = peekedAt.length;
  await sim.advance(15_000);
  // A round has one read, one lookup of keys and one pause.
  expect(peekedAt.length - before).toBeLessThanOrEqual(11);
  expect(peekedAt.length - before).toBeGreaterThanOrEqual(9);
});

test.for(['stop', 'kill'] as const)(
  'after a %s of the worker, each group keeps its order, and still passes the burst',
  async (how) => {
    const { sim, add, until, started, stored } = await reportingService({
      permits: { concurrency: 20, perGroup: 1 },
    });
    const tenants = [...'abcdefgh'];
    const round = (n: number) => add(tenants.flatMap((tenant) => reportsOf(tenant, 1, n)));
    await add(reportsOf('x', 1_500));
    sim[how]('worker');
    await sim.advance(15_000);
    await round(0);
    const before = stored.size;
    sim.start('worker');
    await until(() => stored.size > before);
    await add(reportsOf('x', 500, 1_500));
    for (const n of [1, 2]) await round(n);
    const of = (tenant: string) => started.filter((key) => key.startsWith(tenant)).join(' ');
    await until(() => tenants.flatMap(of).join('').length === 64);
    expect(tenants.map(of)).toEqual(tenants.map((each) => `${each}0 ${each}1 ${each}2`));
    expect(stored.size).toBeLessThan(1_200);
  },
);

test('a worker reads ahead only a second after it has acquired its shards', async () => {
  const { sim, add, until, peekedAt } = await reportingService();
  sim.stop('worker');
  await sim.advance(15_000);
  await add(reportsOf('bulk', 400));
  const startedAt = sim.clock.now();
  sim.start('worker');
  await until(() => peekedAt.length > 0);
  expect(Math.floor(((peekedAt[0] ?? 0) - startedAt) / 1_000)).toBe(1);
});

test('a job that waited for its permit before a restart runs before the later jobs of its group', async () => {
  const { sim, add, until, started, stored } = await reportingService({
    permits: { concurrency: 1 },
    writeMs: 1,
    dueMs: 3_000,
  });
  await add(reportsOf('a', 100));
  await until(() => stored.size === 100);
  sim.stop('worker');
  await sim.advance(15_000);
  await add([...reportsOf('x', 3_000), ...reportsOf('a', 1, 100)]);
  sim.start('worker');
  await until(() => started.includes('a100'));
  expect(started.filter((key) => key.startsWith('a')).indexOf('a100')).toBe(100);
});

test('a job whose `group` throws becomes a dead letter, and the jobs behind it still pass the burst', async () => {
  const group = ({ input }: { input: Report }) => input.tenant.toLowerCase();
  const { sim, reports, add, passing, until, stored } = await reportingService({
    options: { group },
    permits: ONE_AN_HOUR,
  });
  await add([...reportsOf('bulk', 1_000), Object({ key: 'bad' })]);
  expect(await passing(ADA)).toBeLessThan(250);
  await until(() => stored.size === 1_001);
  await sim.advance(1_000);
  expect(await sim.settle(reports.deadLetters())).toMatchObject([{ key: 'bad' }]);
});

test.for([
  ['kills', 0],
  ['blocks', 30_000],
] as const)(
  'a job whose `group` %s the worker becomes the only dead letter',
  async ([, blockedMs]) => {
    let [isDown, restarts] = [false, 0];
    const group = ({ input }: { input: Report }) => {
      if (input.key === 'ada' && !isDown) {
        isDown = true;
        if (blockedMs === 0) sim.kill('worker');
        else sim.freeze('worker');
      }
      return input.tenant;
    };
    const { sim, reports, add, until } = await reportingService({
      options: { group },
      permits: ONE_AN_HOUR,
      writeMs: 10,
    });
    await add([...reportsOf('bulk', 1_500), ADA]);
    for (await until(() => isDown); isDown && restarts < 20; await until(() => isDown)) {
      // A liveness probe ends a worker that is blocked.
      await sim.advance(blockedMs);
      if (blockedMs > 0) sim.kill('worker');
      await sim.advance(1_000);
      [isDown, restarts] = [false, restarts + 1];
      sim.start('worker');
    }
    expect(restarts).toBeLessThanOrEqual(9);
    expect(await sim.settle(reports.deadLetters())).toMatchObject([{ key: 'ada' }]);
    expect(await sim.settle(reports.count())).toBe(1_500);
  },
);
