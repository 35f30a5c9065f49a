import { describe, expect, test } from 'vitest';
import { between, startExport } from './lease.fixtures.ts';

describe("other nodes respect the `leaseMs` of a shard's owner", () => {
  test('a killed process is taken over at once, however long its lease', async () => {
    const { sim, secondsUntil } = await startExport({ leaseMs: 60_000 });
    sim.kill('n1');
    expect(await secondsUntil('n2 starts')).toBeLessThan(1);
  });

  test('a node that freezes for less than its lease keeps running its step, although its links time out', async () => {
    const { sim, events, finish, state } = await startExport({ leaseMs: 40_000 });
    sim.freeze('n1');
    await sim.advance(25_000);
    sim.thaw();
    await sim.advance(5_000);
    finish();
    await sim.advance(100);
    expect([events(), await state()]).toEqual([['n1 starts'], 'done']);
  });
});

describe('a node that cannot reach the store', () => {
  test.each([
    [2_000, 1.25, 1.75],
    [4_000, 2.5, 3.5],
    [20_000, 16.5, 17.5],
  ])(
    'with a lease of %i ms aborts its step after %d to %d s, before another node starts it',
    async (leaseMs, least, most) => {
      const { sim, events, secondsUntil } = await startExport({ leaseMs });
      sim.store.cut('n1');
      expect(await secondsUntil('n1 aborts')).toEqual(between(least, most));
      await secondsUntil('n2 starts');
      expect(events()).toEqual(['n1 starts', 'n1 aborts', 'n2 starts']);
    },
  );

  // Each outage begins 200 ms later in the interval between two renewals of the lease.
  test('keeps its step running if the store is silent for 1.9 s at a time', async () => {
    const { sim, events } = await startExport();
    for (let round = 0; round < 5; round += 1) {
      sim.store.cut();
      await sim.advance(1_900);
      sim.store.heal();
      await sim.advance(2_300);
    }
    expect(events()).toEqual(['n1 starts']);
  });

  test('keeps its step running if the store restarts for 2.2 s at a time', async () => {
    const { sim, events } = await startExport();
    for (let round = 0; round < 10; round += 1) {
      sim.store.restart({ downMs: 2_200 });
      await sim.advance(3_500 + round * 100);
    }
    expect(events()).toEqual(['n1 starts']);
  });
});
