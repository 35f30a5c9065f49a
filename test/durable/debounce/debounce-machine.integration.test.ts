import { describe, expect, test } from 'vitest';
import { DAY_MS, start } from './debounce-machine.fixtures.ts';

describe('bursts', () => {
  test('300 events during a job cause one more job, despite a crash', async () => {
    const { site, sim, calls, post } = await start({});
    await post({ text: 'first', ms: 60_000 }, 100);
    for (let edit = 1; edit <= 300; edit += 1) await post({ text: `${edit}` });
    await site.crash();
    await sim.advance(70_000);
    expect(calls).toEqual(['first', '300']);
    expect(await site.letters()).toEqual([]);
  });
});

describe('unused keys', () => {
  test.for([{ text: 'a' }, 7])('a key is deleted a day after the input %j', async (input) => {
    const { site, sim, kind } = await start();
    await site.ask(kind, 'home', 'run', { input });
    await sim.skip(DAY_MS - 10_000);
    expect(await site.run(site.of(kind).count())).toBe(1);
    await sim.advance(80_000);
    expect(await site.run(site.of(kind).count())).toBe(0);
  });

  test.for(['post', 'ask'] as const)(
    '%s runs a job at any moment of the expiry and the deletion',
    async (call) => {
      const { site, sim, kind, calls } = await start({});
      const offsets = [0, 30_000, 60_000].flatMap((ms) =>
        Array.from({ length: 40 }, (_, index) => ms + index - 5),
      );
      const run = (offset: number) =>
        site
          .of(kind)
          .get(`${offset}`)
          [call]({ type: 'run', input: { text: `${offset}` } });
      const expiresAt = sim.clock.wallNow() + DAY_MS;
      await site.run(Promise.all(offsets.map(run)));
      await sim.skip(DAY_MS - 20_000);
      calls.length = 0;
      for (const offset of offsets)
        sim.clock.setTimeout(() => run(offset), expiresAt + offset - sim.clock.wallNow());
      await sim.advance(90_000);
      expect(calls.map(Number).sort((a, b) => a - b)).toEqual(offsets);
      expect([...site.troubles, ...(await site.letters())]).toEqual([]);
    },
  );
});
