import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { unservedIn } from '../../../src/durable/admin/unserved.ts';
import { check, defineKind, entities } from '../../../src/durable/index.ts';
import { KindNode } from '../entities/kind-node.ts';
import { HOUR_MS, hourly, reports } from './scheduler-machine.fixtures.ts';

test('each scheduled time gets its own entity, and a halted run does not delay later ones', async () => {
  const { site, kind, runsIn } = await hourly();
  expect(await runsIn(3)).toEqual(['01:00', '02:00', '03:00']);
  expect(await site.run(site.of(kind).list({ status: 'halted' }))).toMatchObject([
    { key: '2026-01-01T02:00:00.000Z' },
  ]);
});

test('after downtime, only the latest missed time runs, and the others are reported', async () => {
  const { site, runsIn } = await hourly();
  await site.crash(5.5 * HOUR_MS);
  expect(await runsIn(1)).toEqual(['05:00', '06:00']);
  expect(site.troubles).toEqual([
    expect.stringContaining('from 2026-01-01T01:00:00.000Z until before 2026-01-01T05:00:00.000Z'),
  ]);
});

test('the history of a kind also shows when its schedule was paused, for 90 days', async () => {
  const { site, kind, runsIn, tell } = await hourly({ history: { keepMs: Infinity } });
  const scheduler = site.of({ ...kind, name: 'reports.schedule' }).get('main');
  const history = () => site.run(scheduler.history());
  const pause = expect.objectContaining({ event: expect.objectContaining({ type: 'pause' }) });
  await tell('pause');
  await runsIn(89 * 24);
  const entries = [await history()].flat();
  expect(entries.filter((entry) => pause.asymmetricMatch(entry))).toHaveLength(1);
  await runsIn(2 * 24);
  await site.sim.advance(130_000);
  expect(await history()).toEqual([]);
});

test('a paused schedule stays paused after a crash, skips its times, and allows manual runs', async () => {
  const { site, runsIn, tell } = await hourly();
  await tell('pause');
  await site.crash();
  expect(await runsIn(3)).toEqual([]);
  for (const _ of ['first', 'again']) await tell('run', { at: '2026-01-01T02:00+01:00' });
  await tell('resume');
  expect([await runsIn(1), site.troubles]).toEqual([['01:00', '04:00'], []]);
});

test.for([
  { at: '2027-01-01T00:00Z' },
  { at: '2025-01-01T00:00' },
  { at: 5 },
  { time: '2025-01-01T00:00Z' },
])('a manual `run` event with %j is refused, and the schedule continues', async (fields) => {
  const { runsIn, tell } = await hourly();
  expect(await tell('run', fields)).toMatchObject({ reason: 'threw' });
  expect(await runsIn(1)).toEqual(['01:00']);
});

test('a changed schedule applies from its deploy, and a removed one causes no warning and leaves no unserved kind', async () => {
  const { site, kindOf, runsIn } = await hourly();
  site.kinds = [kindOf('20 * * * *')];
  await site.crash();
  expect(await runsIn(2)).toEqual(['00:20', '01:20']);
  site.kinds = [kindOf()];
  await site.crash();
  expect([await runsIn(2), site.troubles]).toEqual([[], []]);
  expect(await unservedOf(site)).toEqual([]);
});

async function unservedOf({ sim }: KindNode) {
  const session = await sim.settle(sim.store.open('default', sim.node('n1').clock));
  return sim.settle(unservedIn(session, (name) => name === 'reports'));
}

test("an application's own kind named `reports.schedule` blocks a schedule for `reports`, and is still reported if unserved", async () => {
  const own = defineKind({
    name: 'reports.schedule',
    machine: createMachine({}),
    keepAwake: ['main'],
  });
  const site = await KindNode.start([own]);
  await site.sim.advance(3_000);
  expect(() => entities(site.sim.node('n1').cluster, reports().kindOf('0 * * * *'))).toThrow(
    'rename one',
  );
  expect(await unservedOf(site)).toEqual([{ kind: 'reports.schedule', count: 1 }]);
});

test('stopping the kind stops its schedule', async () => {
  const { site, kind, runsIn } = await hourly();
  await site.run(entities(site.sim.node('n1').cluster, kind).stop());
  await runsIn(3);
  await site.crash();
  expect(await runsIn(0.5)).toEqual(['03:00']);
});

test('a `schedule` that is a plain string is refused, and `check` notes a schedule without `forgetAfterMs`', async () => {
  const { site, kind, kindOf } = await hourly();
  expect(() => kindOf(undefined, { schedule: '0 * * * *' })).toThrow(
    'schedule must be the result of cron',
  );
  expect(await site.run(check(kind, { store: site.sim.store }))).toMatchObject({
    ok: true,
    notes: ['it keeps each scheduled run forever: set forgetAfterMs'],
  });
});
