import { expect, test } from 'vitest';
import { debounced, defineKind } from '../../../src/durable/index.ts';
import { KindNode } from '../entities/kind-node.ts';
import { DAY_MS, indexKind, start } from './debounce-machine.fixtures.ts';

test.for(['post', 'ask'] as const)(
  'a concurrent %s wins at any moment of a repair',
  async (call) => {
    const { site, sim, kind, calls } = await start({}, { mayFail: 'always' });
    const soon = site.of(kind);
    const outcomes = new Set<unknown>();
    for (let ms = 0; ms < 40; ms += 1) {
      const key = `k${ms}`;
      await site.ask(kind, key, 'run', { input: { text: 'broken' } });
      await sim.advance(500);
      const run = () => soon.get(key)[call]({ type: 'run', input: { text: 'newer' } });
      const retry = () => soon.retry(key, { failed: true }).catch(() => 'refused');
      sim.clock.setTimeout(run, ms);
      sim.clock.setTimeout(async () => outcomes.add(await retry()), 10);
      await sim.advance(2_000);
      expect([ms, calls.at(-1)]).toEqual([ms, 'newer']);
    }
    expect([...outcomes]).toEqual(expect.arrayContaining([true, 'refused']));
  },
);

test.for([
  [60_000, 1],
  [3 * DAY_MS, 3],
] as const)(
  'with forgetAfterMs: %i, a stale key stays for %i days',
  async ([forgetAfterMs, days]) => {
    const { machine } = indexKind([], { mayFail: 'always' });
    const job = defineKind({ name: 'index', machine, forgetAfterMs });
    const kind = debounced(job);
    const site = await KindNode.start([job, kind]);
    await site.ask(kind, 'home', 'run', { input: { text: 'broken' } });
    await site.crash();
    await site.sim.skip(days * DAY_MS - 120_000);
    await site.sim.advance(10_000);
    expect(await site.run(site.of(kind).count({ in: 'stale' }))).toBe(1);
    await site.sim.advance(240_000);
    expect(await site.run(site.of(kind).count())).toBe(0);
  },
);

test('a key whose failed job is kept forever can be repaired after a year', async () => {
  const { site, sim, kind, post } = await start({}, { mayFail: 'always' });
  await post({ text: 'broken', password: 'x'.repeat(600_000) }, 1_000);
  await sim.skip(365 * DAY_MS);
  await sim.advance(120_000);
  expect(await site.run(site.of(kind).retry('home', { failed: true }))).toBe(true);
});
