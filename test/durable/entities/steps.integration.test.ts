import { expect, test } from 'vitest';
import { fieldsOf } from '../../../src/fields.ts';
import { upTo } from './entity-nodes.ts';
import { failing, startJobs } from './steps.fixtures.ts';

test('the backoff doubles up to its limit, and onError gets the last error', async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 4, maxDelayMs: 4_000 }, failing);
  await tell('go', 'a');
  await site.sim.advance(60_000);
  expect(calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4, 5]);
  expect(new Set(calls.map(({ key }) => key)).size).toBe(1);
  const pauses = calls.slice(1).map(({ at }, place) => at - (calls[place]?.at ?? 0));
  const within = (least: number, most: number) =>
    expect.toSatisfy((ms: number) => ms >= least && ms < most + 50);
  expect(pauses).toEqual([
    within(1_000, 1_000),
    within(1_500, 2_000),
    within(3_000, 4_000),
    within(3_000, 4_000),
  ]);
  expect(Math.min(...pauses.slice(2))).toBeLessThan(3_950);
  const { status, value, context } = fieldsOf(await state());
  expect({ status, value, context }).toEqual({
    status: 'active',
    value: 'idle',
    context: { key: 'a', result: { message: '503 no. 5' } },
  });
  await tell('go', 'a');
  expect(calls[5]).toMatchObject({
    attempt: 1,
    key: expect.not.stringMatching(`${calls[0]?.key}$`),
  });
  expect(site.told).toEqual([]);
});

test('an error that is not retryable ends the attempts', async () => {
  const declined = Object.assign(new Error('declined'), { retryable: false });
  const { site, calls, tell, state } = await startJobs({}, ({ reject }) => reject(declined));
  await tell('go', 'a');
  await site.sim.advance(60_000);
  expect([calls.length, (await state()).context.result]).toEqual([
    1,
    { message: 'declined', retryable: false },
  ]);
});

test('a backoff is shown in the snapshot, and survives a crash of all nodes', async () => {
  const hours = { minDelayMs: 3_600_000 };
  const { site, calls, tell, state } = await startJobs(hours, failing, { nodes: 3 });
  await tell('go', 'a');
  const retryAt = (calls[0]?.at ?? 0) + 3_600_000;
  const paused = { id: 'work', name: 'work', key: calls[0]?.key, status: 'paused', attempt: 1 };
  const steps = [
    { ...paused, lastError: 'Error: 503 no. 1', retryAt: expect.closeTo(retryAt, -1) },
  ];
  expect((await state()).steps).toEqual(steps);
  site.sim.kill(['n1', 'n2', 'n3']);
  site.sim.start();
  await site.sim.advance(8_000);
  expect((await state()).steps).toEqual(steps);
  await site.sim.skip(retryAt - site.sim.clock.wallNow() - 5_000);
  expect(calls.length).toBe(1);
  await site.sim.advance(6_000);
  expect(calls[1]).toMatchObject({ attempt: 2, key: calls[0]?.key, input: 'a' });
  expect(site.told).toEqual([]);
});

test('an entity whose step is in a backoff frees its `maxAwake` slot, and is not blamed for crashes', async () => {
  const hours = { minDelayMs: 3_600_000 };
  const { site, tell, inputs } = await startJobs(hours, failing, { maxAwake: 1 });
  await tell('go', 'a', 'b');
  for (const _ of upTo(9)) {
    await site.crash('n1', 500);
    await site.outcome(site.get('jobs', 'a').ask({ type: 'unknown' }));
  }
  expect([inputs(), site.told]).toEqual(['a b', []]);
});

test('the `concurrency` of a step applies to each node separately', async () => {
  const { calls, tell } = await startJobs({ concurrency: 2 }, undefined, { nodes: 3 });
  await tell('go', ...upTo(40).map(String));
  expect(calls.length).toBe(6);
});

test('an attempt that kills its process halts the entity; its neighbours keep running', async () => {
  let isDying = false;
  const { site, calls, tell, state } = await startJobs({ retries: 1 }, ({ input }) => {
    isDying ||= input === 'bad';
  });
  await tell('go', 'good', 'bad');
  for (const _ of upTo(10)) {
    await site.sim.until(() => isDying, { withinMs: 8_000 }).catch(() => {});
    if (isDying) site.sim.kill('n1', { power: false });
    if (isDying) site.sim.start('n1');
    isDying = false;
  }
  expect(calls.filter(({ input }) => input === 'bad').length).toBe(7);
  const halts = site.told.filter((line) => line.startsWith('entity.halted'));
  expect(halts).toEqual([expect.stringMatching(/^entity.halted jobs\/bad: PoisonError/)]);
  expect((await state('good')).steps).toMatchObject([{ status: 'running' }]);
});

test('a step that crashes too slowly for crash-loop isolation fails after ten attempts', async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 2 });
  await tell('go', 'a');
  for (const _ of upTo(11)) await site.crash('n1', 5_000);
  expect(calls.length).toBe(10);
  expect((await state()).context.result).toMatchObject({ reason: 'interrupted', attempt: 10 });
});
