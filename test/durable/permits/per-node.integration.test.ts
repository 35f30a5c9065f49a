/** `perNode` bounds each node, alone and together with the other options of a limit. */
import { expect, test } from 'vitest';
import { defineKind, limits } from '../../../src/durable/index.ts';
import { type LimitOptions, limit, sequence } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';
import { keysOf, startProvider, tenantOf } from './provider.ts';

type Provider = Awaited<ReturnType<typeof startProvider>>;

function peakOn({ calls }: Provider, node: string): number {
  const own = calls.filter((call) => call.node === node);
  const openAt = (now: number) => own.filter(({ at, endsAt }) => at <= now && now < endsAt);
  return Math.max(...own.map(({ at }) => openAt(at).length));
}

async function queuePaused({ sim, send }: Provider, keys: readonly string[]): Promise<void> {
  const operator = limits(sim.node('n1').cluster);
  await sim.settle(operator.pause('api'));
  await send('go', keys);
  await sim.advance(100);
  await sim.settle(operator.resume('api'));
}

test('each node applies its own `perNode` value, and the limit can be listed and paused', async () => {
  const provider = await startProvider(
    (node) => ({ limit: limit('api', { perNode: node === 'n1' ? 1 : 3 }) }),
    { nodes: 2, callMs: 3_000 },
  );
  const { sim, calls } = provider;
  const operator = limits(sim.node('n1').cluster);
  await provider.send('go', keysOf('a', 20));
  await sim.advance(2_000);
  expect(await sim.settle(operator.list())).toMatchObject([
    { name: 'api', concurrency: null, perNode: 3, running: 4, queued: 16 },
  ]);
  await sim.settle(operator.pause('api'));
  await sim.advance(10_000);
  expect(calls).toHaveLength(4);
  await sim.settle(operator.resume('api'));
  await provider.untilCalled(20);
  expect([calls.length, peakOn(provider, 'n1'), peakOn(provider, 'n2')]).toEqual([20, 1, 3]);
});

test.each<[LimitOptions, number]>([
  [{ concurrency: 3 }, 3],
  [{ concurrency: 4 }, 4],
  [{ perGroup: 1 }, 3],
  [{ rate: { count: 3, perMs: 2_000 } }, 3],
  [{ groupRate: { count: 1, perMs: 2_000 } }, 3],
])(
  'two nodes with `perNode: 2` and %j run at most %i calls at the same time',
  async (options, most) => {
    const api = limit('api', { perNode: 2, ...options });
    const provider = await startProvider(() => ({ limit: api, group: tenantOf }), {
      nodes: 2,
      callMs: 1_000,
    });
    await provider.send('go', [...keysOf('a', 8), ...keysOf('b', 8), ...keysOf('c', 8)]);
    await provider.untilCalled(24, 20_000);
    expect([provider.calls.length, provider.mostAtOnce()]).toEqual([24, most]);
    expect(Math.max(peakOn(provider, 'n1'), peakOn(provider, 'n2'))).toBe(2);
  },
);

test('free slots go to the highest priority, and then evenly to the groups', async () => {
  const provider = await startProvider(() => ({
    limit: limit('api', { perNode: 6, concurrency: 100 }),
    group: tenantOf,
    priority: ({ input }) => (input.startsWith('u') ? 9 : 0),
  }));
  await queuePaused(provider, [...keysOf('a', 9), ...keysOf('b', 9), ...keysOf('u', 2)]);
  await provider.sim.advance(80);
  expect(
    provider
      .keys()
      .map(([group]) => group)
      .sort(),
  ).toEqual([...'aabbuu']);
});

test.each(['fixed', 'chosen'])(
  'under a %s `perNode` limit, permits that are reused without a ledger write still respect priorities and groups',
  async (how) => {
    const api = limit('api', { perNode: 1 });
    const provider = await startProvider(
      () => ({
        limit: how === 'fixed' ? api : () => api,
        group: tenantOf,
        priority: ({ input }) => (input.startsWith('u') ? 9 : 0),
      }),
      { callMs: 10, kind: { idleMs: 60_000 } },
    );
    await provider.send('go', ['first']);
    await provider.sim.advance(500);
    await queuePaused(provider, [...keysOf('a', 30), ...keysOf('b', 30), ...keysOf('u', 3)]);
    const operations = provider.watchStore();
    await provider.untilCalled(64);
    expect(
      provider
        .keys()
        .map(([group]) => group)
        .join(''),
    ).toMatch(/^fuuu((ab){30}|(ba){30})$/);
    expect(operations.filter((name) => name === 'swapLimit').length).toBeLessThan(10);
  },
);

test('in `testEntities`, two kinds that use one `perNode` limit share it', async () => {
  const options = { limit: limit('browsers', { perNode: 2 }) };
  const machine = sequence<object>()
    .step('open', async () => {}, options)
    .done();
  const kinds = [defineKind({ name: 'pdfs', machine }), defineKind({ name: 'shots', machine })];
  const ends: (() => void)[] = [];
  const open = () => new Promise<void>((resolve) => ends.push(resolve));
  const { of, skip, dispose } = await testEntities({ kinds, steps: { open } });
  for (const kind of kinds) for (const key of 'ab') await of(kind).create(key, {});
  expect(ends).toHaveLength(2);
  ends[0]?.();
  await skip(1_000);
  expect(ends).toHaveLength(3);
  await dispose();
});
