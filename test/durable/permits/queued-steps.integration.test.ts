import { describe, expect, test } from 'vitest';
import { limit, type StepOptions } from '../../../src/machine.ts';
import { insideOf, keysOf, startProvider, tenantOf } from './provider.ts';
import { stuckIn } from './queues.fixtures.ts';

describe.each<[string, StepOptions<string>]>([
  ['concurrency', { concurrency: 1, group: tenantOf }],
  ['a limit', { limit: limit('mail', { concurrency: 1 }), group: tenantOf }],
])('entities whose steps are queued under %s', (_, options) => {
  test('run oldest first after a crash, and their records are not rewritten for it', async () => {
    const jobs = await startProvider(() => options, { callMs: 10_000 });
    const keys = ['a-9', 'a-3', 'a-7', 'a-1', 'a-5'];
    await jobs.enqueue(keys);
    jobs.sim.kill('n1', { power: false });
    jobs.sim.start('n1');
    await jobs.sim.advance(70_000);
    expect(jobs.keys().filter((key) => key !== 'a-9')).toEqual(keys.slice(1));
    const session = await jobs.sim.store.open('default', jobs.sim.clock);
    const name = { kind: 'jobs', key: 'a-5', shard: 0, life: 1, was: null };
    // Its writes: queued, running and called.
    expect((await jobs.sim.settle(session.read(name))).columns?.revision).toBe(3);
  });

  test('are queued again after a crash without being loaded', async () => {
    const jobs = await startProvider(() => options, { callMs: 60_000, kind: { idleMs: 600_000 } });
    await jobs.send('go', keysOf('a', 20));
    await jobs.site.crash('n1', 15_000);
    const [queue] = [...insideOf(jobs.site).actors.serving].flatMap(({ queues }) => queues ?? []);
    expect(queue?.[1]).toBe(19);
    // The interrupted job is loaded, and so is the one that may have got the permit before it.
    expect(jobs.loaded()).toBeLessThanOrEqual(2);
    await jobs.send('cancel', keysOf('a', 20));
    await jobs.sim.advance(60_000);
  });

  test('do not count as stuck, because `stuckAfterMs` counts from the start of the step', async () => {
    const jobs = await startProvider(() => options, { callMs: 30_000 });
    await jobs.enqueue(keysOf('a', 3));
    const counts = [];
    for (const ms of [20_000, 15_000, 15_000]) {
      await jobs.sim.advance(ms);
      counts.push(await stuckIn(jobs.site));
    }
    expect(counts).toEqual([1, 0, 1]);
  });

  test('move with their shards, and no step is called twice', async () => {
    const jobs = await startProvider(() => options, { nodes: 2, callMs: 200 });
    await jobs.send('go', keysOf('a', 80));
    await jobs.sim.settle(jobs.sim.node('n2').cluster.stop());
    jobs.sim.kill('n2');
    jobs.sim.start('n2');
    await jobs.untilCalled(80, 25_000);
    expect(jobs.calls.length).toBe(80);
    expect(jobs.calls.slice(-20).map(({ node }) => node)).toContain('n2');
  });

  test('all get a permit after a crash if the kind has `maxAwake`', async () => {
    const jobs = await startProvider(() => options, { callMs: 10_000, kind: { maxAwake: 3 } });
    await jobs.enqueue(keysOf('a', 3));
    await jobs.site.crash('n1', 7_000);
    for (const key of keysOf('b', 3)) void jobs.site.get('jobs', key).post({ type: 'go' });
    await jobs.untilCalled(6, 90_000);
    expect(new Set(jobs.keys())).toEqual(new Set(['a-0', 'a-1', 'a-2', 'b-0', 'b-1', 'b-2']));
  });
});
