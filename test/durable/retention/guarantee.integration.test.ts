/**
 * A shortened retention applies to older data only after a grace period, during which the nodes
 * warn about it.
 */
import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS, RetentionNodes } from './retention-nodes.ts';

const FOREVER = { history: { keepMs: Infinity } };
const TYPO = { forgetAfterMs: 90, history: { keepMs: 90 } };
const days = (count: number) => ({
  forgetAfterMs: count * DAY_MS,
  history: { keepMs: count * DAY_MS },
});

/** A site with the finished order `old` and the active order `open`, both a month old. */
async function monthOld(retention: object = FOREVER): Promise<RetentionNodes> {
  const site = new RetentionNodes();
  await site.deploy(retention);
  await site.send('close', 'old');
  await site.send('touch', 'open');
  await site.sim.skip(30 * DAY_MS);
  return site;
}

test('a shortened retention deletes each finished entity after a grace period that equals its age, but is at most a day', async () => {
  const site = await monthOld();
  await site.send('close', 'hours');
  await site.skip(2 * HOUR_MS - 10 * MINUTE_MS);
  await site.send('close', 'minutes');
  await site.skip(10 * MINUTE_MS);
  await site.deploy(TYPO);
  await site.send('close', 'new');
  await site.skip(9 * MINUTE_MS);
  expect(site.kept()).toEqual(['hours', 'minutes', 'old']);
  await site.sim.advance(3 * MINUTE_MS);
  expect(site.kept()).toEqual(['hours', 'old']);
  await site.skip(105 * MINUTE_MS);
  expect(site.kept()).toEqual(['hours', 'old']);
  await site.skip(6 * MINUTE_MS);
  expect(site.kept()).toEqual(['old']);
  await site.skip(DAY_MS - 125 * MINUTE_MS);
  expect(site.kept()).toEqual(['old']);
  expect(await site.sim.settle(site.orders().get('open').history())).toHaveLength(2);
  await site.sim.advance(4 * MINUTE_MS);
  expect([site.kept(), site.kept('history')]).toEqual([[], []]);
});

test('during its grace period, a shortened retention neither rewrites old entities nor hides their history', async () => {
  const site = await monthOld();
  const request = { kind: 'orders', key: 'old', shard: 0, life: 1, was: null };
  const { tag } = site.tables.read(request);
  await site.deploy(TYPO);
  await site.sim.advance(2 * MINUTE_MS);
  expect(site.tables.read(request).tag).toBe(tag);
  expect(await site.sim.settle(site.orders().get('old').history())).toHaveLength(2);
});

test('each node warns once of a shortened retention, with both values, the times of deletion and the remedy', async () => {
  const site = await monthOld(days(90));
  await site.deploy(TYPO);
  const { entities } = JSON.parse(site.tables.readRetention(['orders']).rows[0]?.body ?? '');
  const { since } = entities.shortening;
  const [start, end] = [since, since + DAY_MS].map((at) => new Date(at).toISOString());
  const remedy =
    'If that is a mistake, roll back: starting a node with the longer value cancels the deletion.';
  const both = [
    `the kind orders: forgetAfterMs is shortened from 7776000000 ms (90 d) to 90 ms. Finished entities that are older than the new value are deleted with their history. Deletion begins at ${start} with those that finished last, and reaches all of them at ${end}. ${remedy}`,
    `the kind orders: history.keepMs is shortened from 7776000000 ms (90 d) to 90 ms. From ${end} on, all history entries that are older than the new value are deleted. ${remedy}`,
  ];
  await site.sim.advance(2 * MINUTE_MS);
  expect(site.warnings()).toEqual(both);
  await site.deploy(TYPO, 'n2');
  expect(site.warnings()).toEqual([...both, ...both]);
});

test('the first retention of a kind without data applies immediately, without a warning', async () => {
  const site = new RetentionNodes();
  await site.deploy(TYPO);
  await site.send('close', 'a');
  await site.sim.advance(1_000);
  expect([site.kept(), site.warnings()]).toEqual([[], []]);
});

test.each([
  ['a rollback', (site: RetentionNodes) => site.deploy(FOREVER)],
  ['a rollback to a build without a history', (site: RetentionNodes) => site.deploy({})],
  ['a rollback to an older release', (site: RetentionNodes) => site.serveByOlder(FOREVER)],
  ['an older release with the same values', (site: RetentionNodes) => site.serveByOlder(days(90))],
])(
  'after %s, deploying the same short retention again starts a new grace period of a day',
  async (_, rollBack) => {
    const site = await monthOld();
    await site.deploy(TYPO);
    await site.skip(23 * HOUR_MS);
    await rollBack(site);
    await site.sim.skip(2 * DAY_MS);
    await site.deploy(TYPO);
    await site.skip(23 * HOUR_MS);
    expect([site.kept(), site.kept('history')]).toEqual([['old'], ['old', 'old', 'open', 'open']]);
    await site.skip(2 * HOUR_MS);
    expect([site.kept(), site.kept('history')]).toEqual([[], []]);
  },
);

test('a restart with the same shortened retention does not restart the grace period', async () => {
  const site = await monthOld();
  await site.serveByOlder(FOREVER);
  await site.deploy(TYPO);
  await site.skip(13 * HOUR_MS);
  await site.deploy(TYPO);
  await site.skip(12 * HOUR_MS);
  expect([site.kept(), site.kept('history')]).toEqual([[], []]);
});

test('the longest retention among the running nodes applies', async () => {
  const site = await monthOld();
  await site.deploy(TYPO, 'n2');
  await site.skip(2 * DAY_MS);
  expect([site.kept(), site.kept('history').length, site.warnings()]).toEqual([['old'], 4, []]);
  expect(await site.sim.settle(site.orders('n2').get('old').history())).toHaveLength(2);
  await site.stop('n1');
  await site.sim.advance(3_000);
  expect(site.warnings()).toHaveLength(2);
});

test('an upgrade from an older release with the same retention causes no warning, and deletes on time', async () => {
  const retention = { forgetAfterMs: 30 * DAY_MS + HOUR_MS };
  const site = await monthOld(retention);
  await site.serveByOlder(retention);
  await site.deploy(retention);
  await site.skip(55 * MINUTE_MS);
  expect(site.kept()).toEqual(['old']);
  await site.skip(10 * MINUTE_MS);
  expect([site.kept(), site.warnings()]).toEqual([[], []]);
});

test('a retention that is shortened right after an upgrade is reported, and its rollback is not', async () => {
  const intended = { forgetAfterMs: 90 * DAY_MS };
  const site = await monthOld(intended);
  await site.serveByOlder(intended);
  await site.deploy(intended);
  await site.deploy({ forgetAfterMs: 90 });
  await site.deploy(intended);
  expect(site.warnings()).toEqual([expect.stringContaining('(90 d) to 90 ms')]);
});

test('a damaged row of the stored retention is treated as unlimited retention', async () => {
  const site = await monthOld();
  await site.stop('n1');
  const was = site.tables.readRetention(['orders']).rows[0]?.tag ?? 0;
  site.tables.swapRetention({ kind: 'orders', was, body: '{"entities":', historyMs: null });
  await site.deploy({ forgetAfterMs: 90 });
  await site.sim.advance(MINUTE_MS);
  expect(site.kept()).toEqual(['old']);
  expect(site.warnings()).toEqual([expect.stringContaining('from no recorded limit to 90 ms')]);
});

test('a node whose clock is a year ahead deletes nothing early, and is reported', async () => {
  const site = await monthOld(days(90));
  const touch = () =>
    site.sim.settle(site.orders().get('open').ask({ type: 'touch' }, { once: 'k' }));
  await touch();
  await site.sim.settle(site.orders().get('old').post({ type: 'touch' }));
  await site.sim.advance(5_000);
  site.sim.jumpWall('n1', 365 * DAY_MS);
  await site.sim.advance(3 * MINUTE_MS);
  await touch();
  expect([site.kept(), site.kept('history').length]).toEqual([['old'], 5]);
  expect(await site.sim.settle(site.orders().get('open').history())).toHaveLength(3);
  expect(site.tables.deadLetters('orders', 10)).toHaveLength(1);
  expect(site.warnings('CHARTMESH_CLOCK')).toHaveLength(1);
  // The entity is not woken repeatedly for an expiry time that has passed only on this node's
  // clock.
  const request = { kind: 'orders', key: 'old', shard: 0, life: 1, was: null };
  const { tag } = site.tables.read(request);
  await site.sim.advance(2 * MINUTE_MS);
  expect(site.tables.read(request).tag).toBe(tag);
  await site.skip(61 * DAY_MS);
  expect(site.kept()).toEqual([]);
});

test('if all clocks jump forward, as after a suspend, expired data is hidden within seconds and deleted, without a clock warning', async () => {
  const site = await monthOld(days(90));
  site.sim.clock.jumpWall(61 * DAY_MS);
  await site.sim.advance(2_000);
  expect(await site.sim.settle(site.orders().get('open').history())).toEqual([]);
  await site.sim.advance(70_000);
  expect([site.kept(), site.warnings('CHARTMESH_CLOCK')]).toEqual([[], []]);
});

test('deletions are logged as counts, at most every ten minutes', async () => {
  const site = new RetentionNodes();
  const lines = () =>
    site.log.flatMap(({ event, text }) => (event.type === 'data.expired' ? text : []));
  await site.deploy({ forgetAfterMs: 1_000, history: { keepMs: 30_000 } });
  await site.send('touch', 'open');
  await site.send('close', 'a', 'b', 'c');
  await site.sim.advance(70_000);
  await site.send('close', 'd');
  await site.sim.advance(MINUTE_MS);
  expect(lines()).toEqual([
    'chartmesh forgetAfterMs or forgetSoonerMs has deleted 3 finished entities of the kind orders',
    'chartmesh history.keepMs has deleted 2 entries of the kind orders',
  ]);
  await site.stop('n1');
  expect(lines().slice(2)).toEqual([
    'chartmesh forgetAfterMs or forgetSoonerMs has deleted 1 finished entity of the kind orders',
  ]);
});

/** A site with two new dead letters. */
async function withDeadLetters(retention: object) {
  const site = new RetentionNodes();
  await site.deploy(retention);
  const gone = site.orders().get('gone');
  await site.sim.settle(Promise.all([gone.post({ type: 'touch' }), gone.post({ type: 'close' })]));
  await site.sim.advance(5_000);
  const count = async () => (await site.sim.settle(site.orders().deadLetters())).length;
  return { site, count };
}

test.for([
  [1, 14],
  [30, 30],
] as const)(
  'if `forgetAfterMs` is %i days, dead letters stay for %i days',
  async ([keptDays, expected]) => {
    const { site, count } = await withDeadLetters({ forgetAfterMs: keptDays * DAY_MS });
    await site.skip(expected * DAY_MS - HOUR_MS);
    expect(await count()).toBe(2);
    await site.skip(2 * HOUR_MS);
    expect(await count()).toBe(0);
  },
);

test('dead letters stay without `forgetAfterMs`, and for a grace period after it is added', async () => {
  const { site, count } = await withDeadLetters({});
  await site.skip(400 * DAY_MS);
  await site.deploy({ forgetAfterMs: 90 });
  await site.skip(23 * HOUR_MS);
  expect(await count()).toBe(2);
  await site.skip(2 * HOUR_MS);
  expect(await count()).toBe(0);
});

test('expired dead letters are logged as a count', async () => {
  const { site } = await withDeadLetters({ forgetAfterMs: DAY_MS });
  await site.skip(15 * DAY_MS);
  expect(site.log.filter(({ event }) => event.type === 'data.expired')).toEqual([
    {
      event: { type: 'data.expired', kind: 'orders', data: 'deadLetters', count: 2 },
      text: expect.stringContaining('forgetAfterMs has deleted 2 dead letters of the kind orders'),
    },
  ]);
});
