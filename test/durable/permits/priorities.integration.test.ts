/** Priorities, several windows and rates for each group, on simulated nodes. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/durable/index.ts';
import { limit } from '../../../src/machine.ts';
import { keysOf, startProvider, tenantOf } from './provider.ts';

const priority = ({ input }: { input: string }) =>
  ({ reset: 9, receipt: 5 })[tenantOf({ input })] ?? 0;

describe('steps with a higher priority', () => {
  const mail = limit('mail', { concurrency: 1 });
  const jobs = [...keysOf('news', 6), ...keysOf('receipt', 3), ...keysOf('reset', 3)];
  const byPriority = [
    ...Array(3).fill('reset'),
    ...Array(3).fill('receipt'),
    ...Array(6).fill('news'),
  ];

  test.each([
    ['groups', { group: tenantOf }],
    ['one group', {}],
  ])('start first across all nodes, with %s', async (_, options) => {
    const provider = await startProvider(() => ({ limit: mail, priority, ...options }), {
      nodes: 3,
    });
    const all = limits(provider.sim.node('n1').cluster);
    await provider.sim.settle(all.pause('mail'));
    await provider.enqueue(jobs);
    await provider.sim.settle(all.resume('mail'));
    await provider.untilCalled(12);
    expect(provider.keys().map((input) => tenantOf({ input }))).toEqual(byPriority);
    expect(new Set(provider.calls.map(({ node }) => node)).size).toBe(3);
  });

  test('still start first after a crash', async () => {
    const provider = await startProvider(() => ({ limit: mail, priority }));
    const all = () => limits(provider.sim.node('n1').cluster);
    await provider.sim.settle(all().pause('mail'));
    await provider.enqueue(jobs);
    await provider.site.crash('n1', 5_000);
    await provider.sim.settle(all().resume('mail'));
    await provider.untilCalled(12);
    expect(provider.keys().map((input) => tenantOf({ input }))).toEqual(byPriority);
  });

  test('start first even if more groups are waiting than a node lists in the ledger', async () => {
    const group = ({ input }: { input: string }) => input;
    const provider = await startProvider(() => ({ limit: mail, priority, group }), {
      callMs: 1_000,
    });
    await provider.send('go', keysOf('news', 100));
    await provider.send('go', ['reset-0']);
    await provider.untilCalled(2);
    expect(provider.keys()[1]).toBe('reset-0');
  });
});

test('a priority that is out of range fails the step', async () => {
  const { send, site } = await startProvider(() => ({ concurrency: 1, priority: () => 10 }));
  await send('go', ['a']).catch((error) => site.told.push(String(error.cause)));
  expect(site.told.join()).toContain('the priority of a step must be a whole number from 0 to 9');
});

test('a daily quota does not slow down a per-second rate of the same limit, and still holds after a crash', async () => {
  const rate = [
    { count: 3, perMs: 1_000 },
    { count: 100, perMs: 86_400_000 },
  ];
  const provider = await startProvider(() => ({ limit: limit('api', { rate }) }), { nodes: 2 });
  await provider.send('go', keysOf('a', 120));
  await provider.sim.advance(20_000);
  expect(provider.calls.length).toBeGreaterThan(54);
  await provider.site.crash('n2', 60_000);
  expect(provider.mostWithin(1_000)).toBe(3);
  // The permits that the killed node had reserved count as starts.
  expect(provider.calls.length).toBeGreaterThanOrEqual(97);
  expect(provider.calls.length).toBeLessThanOrEqual(100);
});

describe('groupRate', () => {
  const api = limit('api', { groupRate: { count: 2, perMs: 1_000 } });

  test('holds for each group across nodes and a crash, and delays no other group', async () => {
    const provider = await startProvider(() => ({ limit: api, group: tenantOf }), { nodes: 2 });
    await provider.send('go', keysOf('big', 30));
    const sentAt = provider.sim.clock.now();
    await provider.send('go', keysOf('small', 2));
    await provider.sim.advance(3_000);
    await provider.site.crash('n2');
    await provider.untilCalled(32);
    const timesOf = (tenant: string) =>
      provider.calls.filter(({ key }) => key.startsWith(tenant)).map(({ at }) => at);
    const big = timesOf('big');
    expect(Math.min(...big.slice(2).map((at, n) => at - (big[n] ?? 0)))).toBeGreaterThanOrEqual(
      1_000,
    );
    expect(Math.max(...timesOf('small')) - sentAt).toBeLessThan(200);
    expect((big[5] ?? 0) - (big[0] ?? 0)).toBeLessThan(2_500);
  });

  test('lets 256 groups start within a window, and the others afterwards', async () => {
    const tenSeconds = limit('api', { groupRate: { count: 1, perMs: 10_000 } });
    const provider = await startProvider(() => ({
      limit: tenSeconds,
      group: ({ input }) => input,
    }));
    await provider.send('go', keysOf('t', 300));
    await provider.sim.advance(5_000);
    expect(provider.calls).toHaveLength(256);
    await provider.sim.advance(7_000);
    expect(provider.calls).toHaveLength(300);
  });
});
