/** Steps that wait for a permit, in entities of simulated nodes. */
import { describe, expect, test } from 'vitest';
import { setup } from 'xstate';
import { limit, type StepOptions, step } from '../../../src/machine.ts';
import { EntityNodes } from '../entities/entity-nodes.ts';
import { insideOf, keysOf, startProvider, tenantOf } from './provider.ts';
import { stuckIn } from './queues.fixtures.ts';

describe.each<[string, StepOptions<string>]>([
  ['concurrency', { concurrency: 1, group: tenantOf }],
  ['a limit', { limit: limit('mail', { concurrency: 1 }), group: tenantOf }],
])('entities whose steps are queued under %s', (_, options) => {
  test('go to sleep, and keep their position when an event wakes them', async () => {
    const jobs = await startProvider(() => options, { callMs: 2_000 });
    await jobs.enqueue([...keysOf('a', 4), 'b-0']);
    await jobs.sim.advance(200);
    expect(jobs.loaded()).toBe(1);
    expect([...insideOf(jobs.site).actors.serving].flatMap(({ queues }) => queues ?? [])).toEqual([
      [options.limit ? 'mail' : 'call', 4],
    ]);
    await jobs.send('touch', ['a-1']);
    await jobs.send('cancel', ['a-2']);
    await jobs.sim.advance(10_000);
    expect(jobs.keys()).toEqual(['a-0', 'a-1', 'b-0', 'a-3']);
  });

  test('still get their timers while they sleep, also after a crash', async () => {
    const jobs = await startProvider(() => options, { callMs: 22_000, timeoutMs: 20_000 });
    await jobs.enqueue(keysOf('a', 3));
    await jobs.site.crash('n1', 19_000);
    const stateOf = () => jobs.sim.settle(jobs.site.get('jobs', 'a-2').snapshot());
    expect(await stateOf()).toMatchObject({ value: 'calling' });
    await jobs.sim.advance(1_100);
    expect(await stateOf()).toMatchObject({ value: 'expired' });
  });

  test('stay loaded if the kind has `maxAwake`, and all get a permit', async () => {
    const jobs = await startProvider(() => options, { callMs: 500, kind: { maxAwake: 2 } });
    const sent = keysOf('a', 4).map((key) => jobs.site.get('jobs', key).ask({ type: 'go' }));
    await jobs.sim.advance(300);
    expect(jobs.loaded()).toBe(2);
    await jobs.sim.settle(Promise.all(sent));
    await jobs.untilCalled(4, 2_000);
  });
});

test('a `group` function that returns something other than a string fails the step', async () => {
  const jobs = await startProvider(() => ({ concurrency: 1, group: () => Object(7) }));
  const outcome = await jobs.site.outcome(jobs.site.get('jobs', 'a').ask({ type: 'go' }));
  expect(outcome).toMatchObject({
    cause: { message: expect.stringContaining('the group of a step must be a string') },
  });
  expect(jobs.calls).toEqual([]);
});

test('a step is not stuck while it reports progress', async () => {
  const call = step(
    ({ report }) =>
      new Promise(() => {
        const { clock } = site.sim.node('n1');
        for (const second of [10, 20, 30]) clock.setTimeout(() => report(second), second * 1_000);
      }),
  );
  const calling = { invoke: { src: 'call' }, meta: { stuckAfterMs: 15_000 } } as const;
  const machine = setup({ actors: { call } }).createMachine({
    id: 'job',
    initial: 'idle',
    states: { idle: { on: { go: 'calling' } }, calling },
  });
  const site: EntityNodes = await EntityNodes.start(() => [{ name: 'jobs', machine }]);
  await site.sim.settle(site.get('jobs', 'a').ask({ type: 'go' }));
  await site.sim.advance(40_000);
  expect(await stuckIn(site)).toBe(0);
  expect(
    insideOf(site)
      .actors.inventory?.counts()
      .find(({ machine: id }) => id === 'entity:jobs')?.states['job.calling']?.stuck,
  ).toBe(0);
  await site.sim.advance(10_000);
  expect(await stuckIn(site)).toBe(1);
});
