import { describe, expect, test } from 'vitest';
import { limited, RATE } from './limits.fixtures.ts';
import { keysOf, startProvider, tenantOf } from './permits/provider.ts';

test('three nodes together respect the concurrency limit, and use all of it', async () => {
  const jobs = await startProvider(limited({ concurrency: 4 }), { nodes: 3 });
  await jobs.send('go', keysOf('a', 60));
  await jobs.untilCalled(60, 1_800);
  expect(jobs.mostAtOnce()).toBe(4);
  expect(new Set(jobs.calls.map(({ node }) => node)).size).toBe(3);
});

test('three nodes together respect the rate limit, and reach 90 % of it', async () => {
  const jobs = await startProvider(limited({ rate: RATE }), { nodes: 3 });
  await jobs.send('go', keysOf('a', 120));
  await jobs.untilCalled(120, 5_550);
  expect(jobs.mostWithin(1_000)).toBe(20);
});

test('under a shared limit, a busy node does not starve a node with a higher latency to the store', async () => {
  const jobs = await startProvider(limited({ concurrency: 1_000 }), { nodes: 2, callMs: 20 });
  jobs.sim.store.degrade({ latencyMs: { min: 4, max: 5 } }, 'n2');
  const sentAt = new Map<string, number>();
  for (const key of keysOf('a', 300)) {
    sentAt.set(key, jobs.sim.clock.now());
    jobs.site.get('jobs', key).send({ type: 'go' });
    await jobs.sim.advance(2);
  }
  await jobs.untilCalled(300);
  const waits = jobs.calls.map(({ key, at }) => at - (sentAt.get(key) ?? 0));
  expect(Math.max(...waits)).toBeLessThan(200);
});

test('a group that has reached `perGroup` blocks no other group, even with 150 groups', async () => {
  const jobs = await startProvider(limited({ perGroup: 1 }), { nodes: 2, callMs: 5_000 });
  const tenants = keysOf('t', 150).map((name) => name.replace('-', ''));
  await jobs.send(
    'go',
    tenants.flatMap((tenant) => keysOf(tenant, 2)),
  );
  await jobs.sim.advance(1_000);
  expect(
    jobs
      .keys()
      .map((input) => tenantOf({ input }))
      .sort(),
  ).toEqual(tenants.sort());
});

test('if nodes define one limit with different values, the strictest applies', async () => {
  const optionsOf = (node: string) => limited({ concurrency: node === 'n1' ? 2 : 5 })();
  const jobs = await startProvider(optionsOf, { nodes: 2, callMs: 1_000 });
  await jobs.send('go', keysOf('a', 40));
  await jobs.sim.advance(1_500);
  jobs.calls.length = 0;
  await jobs.sim.advance(5_000);
  expect(jobs.mostAtOnce()).toBe(2);
});

test('an outage of the store frees no permit of a call that is still open', async () => {
  const jobs = await startProvider(limited({ concurrency: 2 }), { nodes: 2, callMs: 30_000 });
  await jobs.send('go', keysOf('a', 10));
  await jobs.sim.advance(1_000);
  jobs.sim.store.restart({ downMs: 10_000 });
  await jobs.sim.advance(25_000);
  expect(jobs.calls.length).toBe(2);
});

test('a node that freezes until its permit has expired gets a new permit before it makes the call', async () => {
  const options = limited({ rate: { count: 1, perMs: 3_000 }, graceMs: 3_000 });
  const jobs = await startProvider(options);
  const operations = jobs.watchStore();
  await jobs.send('go', ['a-0']);
  await jobs.sim.until(() => operations.includes('swapLimit'));
  jobs.sim.freeze('n1');
  await jobs.sim.advance(2_500);
  const before = operations.length;
  jobs.sim.thaw('n1');
  await jobs.untilCalled(1);
  // The first write stored the attempt, whose permit expired during the freeze. The step then had
  // to get a new permit.
  expect(operations.slice(before).filter((name) => name === 'write').length).toBe(3);
});

test('a node that stops returns its permits at once', async () => {
  const jobs = await startProvider(limited({ concurrency: 2, graceMs: 60_000 }), { nodes: 2 });
  await jobs.send('go', keysOf('a', 40));
  await jobs.sim.advance(250);
  await jobs.sim.settle(jobs.sim.node('n2').cluster.stop());
  await jobs.untilCalled(40, 3_000);
  expect([jobs.calls.length, jobs.mostAtOnce()]).toEqual([40, 2]);
});

describe('a limit with both `concurrency` and `rate`', () => {
  type Jobs = Awaited<ReturnType<typeof startProvider>>;
  const faults: Record<string, (jobs: Jobs) => unknown> = {
    'a kill': ({ sim }) => sim.kill('n2', { power: false }),
    'a kill of all nodes': ({ site }) =>
      ['n1', 'n2', 'n3'].map((node) => {
        site.sim.kill(node, { power: false });
        return site.sim.start(node);
      }),
    'a freeze': ({ sim }) => sim.freeze('n2'),
    'a node without its store': ({ sim }) => sim.store.cut('n2'),
    'lost statements': ({ sim }) =>
      sim.store.degrade({ lostRequests: 0.02, lateRequests: 0.02, lostReplies: 0.02 }),
  };

  test.each(Object.keys(faults))(
    'is never exceeded, and leaks no permit, after %s',
    async (name) => {
      const jobs = await startProvider(limited({ concurrency: 4, rate: RATE }), { nodes: 3 });
      await jobs.send(
        'go',
        ['a', 'b', 'c'].flatMap((tenant) => keysOf(tenant, 40)),
      );
      await jobs.sim.advance(1_150);
      faults[name]?.(jobs);
      await jobs.sim.advance(10_000);
      jobs.sim.restore();
      await jobs.untilCalled(120);
      await jobs.sim.advance(10_000);
      expect(jobs.mostAtOnce()).toBe(4);
      expect(jobs.mostWithin(1_000)).toBeLessThanOrEqual(20);
      await jobs.send('go', keysOf('late', 8));
      await jobs.sim.advance(1_000);
      expect(jobs.mostAtOnce('late')).toBe(4);
    },
  );
});
