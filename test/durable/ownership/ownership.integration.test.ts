import { describe, expect, it } from 'vitest';
import { call, campaign, Ledger } from './campaign.ts';
import { nodeOf, SEEDS, started } from './ownership.fixtures.ts';

describe('when nodes join and leave', () => {
  it('every request is answered within 250 ms during a rolling restart', async () => {
    const world = await started('abcde');
    const ledger = new Ledger();
    const endMs = world.clock.now() + 12_000;
    for (let caller = 0; caller < 24; caller += 1) void call(world, ledger, caller, endMs);
    for (const name of 'abcde') {
      let hasLeft = false;
      void world.leave(nodeOf(world, name)).then(() => {
        hasLeft = true;
      });
      expect(await world.run(1_000, () => hasLeft)).toBe(true);
      await world.run(300);
      await world.add(name);
      await world.run(1_000);
    }
    await world.run(6_000);
    expect(ledger.broken).toEqual([]);
    expect(ledger.acknowledged).toBeGreaterThan(500);
    expect(ledger.slowestMs).toBeLessThan(250);
    expect(world.isEven()).toBe(true);
  });
});

describe('under a random mix of all faults', () => {
  it.each(SEEDS.slice(0, 5))('shard ownership keeps every invariant (seed %i)', async (seed) => {
    const { broken, acknowledged } = await campaign({ seed });
    expect(broken).toEqual([]);
    expect(acknowledged).toBeGreaterThan(200);
  });
});
