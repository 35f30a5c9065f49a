/** Which of the entities that wait for permits are in memory. */
import { describe, expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { keysOf, startProvider } from '../permits/provider.ts';

const api = limit('api', { concurrency: 1 });

describe.each([
  ['a limit', { limit: api }],
  ['concurrency', { concurrency: 1 }],
])('after a restart, the queue of %s', (_, options) => {
  /** Returns the number of loaded entities that still wait, once 40 of 150 jobs have started. */
  async function loadedAhead(callMs: number): Promise<number> {
    const provider = await startProvider(() => options, { callMs, kind: { idleMs: 60_000 } });
    const keys = keysOf('a', 150);
    await provider.enqueue(keys);
    await provider.site.crash();
    await provider.untilCalled(provider.calls.length + 40, 600_000);
    const waiting = provider.loadedIn('calling') - 1;
    await provider.untilCalled(150, 600_000);
    expect(new Set(provider.keys()).size).toBe(provider.calls.length - 1);
    expect(provider.keys().slice(-100)).toEqual(keys.slice(-100));
    return waiting;
  }

  test('loads the first waiting entities before their permits arrive, and keeps its order', async () => {
    const count = await loadedAhead(400);
    expect(count).toBeGreaterThanOrEqual(33);
    expect(count).toBeLessThanOrEqual(66);
  });

  test('loads no entity so early that it would go to sleep again before it gets its permit', async () => {
    expect(await loadedAhead(2_000)).toBe(0);
  });
});

test('an entity that is queued behind 2,000 others goes to sleep, until an event loads it', async () => {
  const priority = ({ input }: { input: string }) => (input === 'urgent' ? 9 : 0);
  const { sim, send, loaded } = await startProvider(() => ({ limit: api, priority }), {
    callMs: 5_000,
    kind: { idleMs: 60_000 },
  });
  const loadedAfter = async (type: string, keys: readonly string[]) => {
    await send(type, keys);
    await sim.advance(200);
    return loaded();
  };
  await loadedAfter('go', ['running']);
  expect(await loadedAfter('go', keysOf('a', 2_000))).toBe(2_001);
  expect(await loadedAfter('go', keysOf('b', 10))).toBe(2_001);
  expect(await loadedAfter('go', ['urgent'])).toBe(2_002);
  expect(await loadedAfter('touch', ['b-0'])).toBe(2_003);
});
