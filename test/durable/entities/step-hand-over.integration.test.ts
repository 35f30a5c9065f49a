import { describe, expect, test } from 'vitest';
import { keysUpTo, repeated, startJobs } from './jobs.ts';

describe('when a node joins', () => {
  const joining = { nodes: 2, running: ['n1'] };

  test('shards move only after their running attempts have ended, and their entities keep answering meanwhile', async () => {
    const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(20_000), joining);
    await create(...keysUpTo(10));
    sim.start('n2');
    await sim.advance(10_000);
    const pings = keysUpTo(10).map((key) => jobs('n2').get(key).ask({ type: 'ping' }));
    await sim.settle(Promise.all(pings), { withinMs: 100 });
    await sim.advance(12_000);
    expect([attempts.length, await sim.settle(jobs().count({ in: 'done' }))]).toEqual([10, 10]);
  });

  test('it gets its share of the shards within twice the step timeout, although some attempt is always running', async () => {
    const { sim, attempts, jobs } = await startJobs(({ takes }) => takes(7_000), {
      ...joining,
      timeoutMs: 8_000,
    });
    const createdAt = new Map<string, number>();
    const joinedAt = sim.clock.now() + 8_000;
    for (const [index, key] of keysUpTo(3_000).entries()) {
      if (index === 800) sim.start('n2');
      createdAt.set(key, sim.clock.now());
      void jobs().create(key, key);
      await sim.advance(10);
    }
    const late = attempts.filter(({ at }) => at > joinedAt + 17_000);
    const share = late.filter(({ node }) => node === 'n2').length / late.length;
    const waits = attempts.map(({ at, input }) => at - (createdAt.get(input) ?? 0));
    expect(share).toBeCloseTo(0.5, 1);
    expect(Math.max(...waits)).toBeLessThan(8_000);
    expect(repeated(attempts)).toEqual([]);
  });

  test('and then dies, the steps that were held back for the move still start', async () => {
    const { sim, attempts, create } = await startJobs(
      ({ takes, input }) => takes(input.startsWith('j') ? 3_000 : 40_000),
      joining,
    );
    await create(...keysUpTo(100));
    sim.start('n2');
    await sim.advance(2_000);
    await create(...keysUpTo(100).map((key) => `long-${key}`));
    await sim.advance(2_000);
    await create(...keysUpTo(40).map((key) => `held-${key}`));
    await sim.advance(100);
    expect(attempts.length).toBeLessThan(240);
    sim.kill('n2', { power: false });
    await sim.advance(6_000);
    expect(new Set(attempts.map(({ input }) => input)).size).toBe(240);
  });
});
