/** More creations or posts in one tick than a node allows to be in flight at the same time. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import type { Clock } from '../../../src/ports.ts';
import { pause } from '../../../src/support/timers.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { upTo } from './entity-nodes.ts';

const machine = createMachine({
  types: { input: {} as { n: unknown }, events: {} as { type: 'mark' } },
  context: ({ input }) => ({ n: input.n, isMarked: false }),
  on: { mark: { actions: assign({ isMarked: true }) } },
});
const kind = defineKind({ name: 'notes', machine });

async function start({ nodes = 1, latencyMs = 5 } = {}) {
  const sim = createSimulation({
    seed: 1,
    nodes,
    config: { leaseMs: 60_000 },
    store: { latencyMs: { min: latencyMs, max: latencyMs } },
    onStart: ({ cluster }) => void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(5_000);
  const { cluster } = sim.node('n1');
  const notes = entities(cluster, kind);
  const outcomes: Record<string, number> = {};
  const count = (name: string) => Object.assign(outcomes, { [name]: (outcomes[name] ?? 0) + 1 });
  const burst = (size: number, options: { wait?: boolean } = {}) => {
    const input = { n: 0 };
    const create = (n: number) =>
      notes.create(`k${n}`, Object.assign(input, { n }), options).then(
        () => count('stored'),
        (error) => count(`${error.reason} ${error.delivered}`),
      );
    return Promise.all(upTo(size).map(create));
  };
  return { sim, cluster, notes, outcomes, burst };
}

/** Makes the store take 10 ms for each row, one after another. */
function slowDown(clock: Clock, method: 'write' | 'post') {
  const store = MemorySession.prototype[method];
  let queue = Promise.resolve();
  const slow = vi.spyOn(MemorySession.prototype, method).mockImplementation(function (
    this: MemorySession,
    ...args: unknown[]
  ) {
    queue = queue.then(() => pause(clock, 10));
    return queue.then(() => Reflect.apply(store, this, args));
  });
  onTestFinished(() => slow.mockRestore());
}

describe.each([{ wait: true }, { wait: false }])('a burst of creations with %o', (options) => {
  test('keeps each input as it was at the call, and is not overtaken by an event', async () => {
    const { sim, notes, burst } = await start();
    const note = notes.get('k550');
    const calls = burst(600, options);
    const event = { type: 'mark' } as const;
    await sim.settle(
      Promise.all([calls, options.wait ? notes.deliver('k550', event) : note.post(event)]),
    );
    await sim.advance(2_000);
    expect((await sim.settle(note.snapshot()))?.context).toEqual({ n: 550, isMarked: true });
  });

  test("fails after ten seconds of a store outage, with `delivered: 'no'` for the calls that were not sent", async () => {
    const { sim, outcomes, burst } = await start();
    sim.store.cut();
    void burst(1_100, options);
    await sim.advance(9_000);
    expect(outcomes).toEqual({});
    await sim.advance(1_100);
    // If the owner could not even read an entity, it is certain that it has not created it.
    expect(outcomes).toEqual(
      options.wait ? { 'timeout no': 1_100 } : { 'timeout maybe': 500, 'timeout no': 600 },
    );
  });

  test('is stored even if the tick that makes the calls takes longer than their timeout', async () => {
    const { sim, outcomes, burst } = await start();
    const calls = burst(600, options);
    sim.freeze('n1');
    await sim.advance(11_000);
    sim.thaw('n1');
    await sim.settle(calls);
    expect(outcomes).toEqual({ stored: 600 });
  });

  test('is stored even if the node is stopped in the same tick', async () => {
    const { sim, cluster, outcomes, burst } = await start({ latencyMs: 100 });
    await sim.settle(Promise.all([burst(1_100, options), cluster.stop()]));
    expect(outcomes).toEqual({ stored: 1_100 });
  });

  test("delays a stop during a store outage by two seconds, and its unsent calls fail with `delivered: 'no'`", async () => {
    const stopAfter = async (size: number, delayMs = 0) => {
      const { sim, cluster, outcomes, burst } = await start();
      sim.store.cut();
      const [began, calls] = [sim.clock.now(), burst(size, options)];
      await sim.advance(delayMs);
      await sim.settle(cluster.stop());
      const ms = sim.clock.now() - began;
      await sim.settle(calls);
      return { ms, unsent: outcomes['stopped no'] ?? 0 };
    };
    const [small, large] = [await stopAfter(500, 2_000), await stopAfter(1_100)];
    expect(large.ms - small.ms).toBeLessThan(100);
    if (options.wait) expect(large.ms).toBeLessThan(10_000);
    else expect(large.ms).toBe(10_000);
    expect(large.unsent).toBeGreaterThanOrEqual(600);
  });

  test.each([1, 20])(
    'is stored completely by a slow store, when it is spread over %i kinds that are still starting',
    async (count) => {
      const { sim, cluster } = await start({ latencyMs: 100 });
      slowDown(sim.clock, options.wait ? 'write' : 'post');
      const kinds = upTo(count).map((n) =>
        entities(cluster, defineKind({ name: `k${n}`, machine })),
      );
      const calls = upTo(1_500).map((n) => kinds[n % count]?.create(`k${n}`, { n }, options));
      const outcomes = await sim.settle(Promise.allSettled(calls));
      expect(outcomes.filter(({ status }) => status === 'fulfilled').length).toBe(1_500);
    },
  );

  test('is stored by a slow store, although that takes over ten seconds', async () => {
    const { sim, outcomes, burst } = await start();
    slowDown(sim.clock, options.wait ? 'write' : 'post');
    const began = sim.clock.now();
    await sim.settle(burst(1_100, options));
    expect(sim.clock.now() - began).toBeGreaterThan(10_000);
    expect(outcomes).toEqual({ stored: 1_100 });
  });
});

test('a bad input is refused at once during a burst', async () => {
  const { sim, notes, burst } = await start();
  const calls = burst(501);
  await expect(notes.create('bad', { n: () => 1 })).rejects.toMatchObject({ path: 'input.n' });
  await sim.settle(calls);
});

test('a burst is stored if its kind is stopped in the next tick', async () => {
  const { sim, notes, outcomes, burst } = await start({ latencyMs: 100 });
  const calls = burst(1_100);
  await sim.advance(1);
  await sim.settle(Promise.all([calls, notes.stop()]));
  expect(outcomes).toEqual({ stored: 1_100 });
});

test('a blocked owner delays only the creations of its own shards', async () => {
  const { sim, outcomes, burst } = await start({ nodes: 2 });
  sim.freeze('n2');
  const calls = burst(1_600);
  await sim.advance(1_000);
  expect(outcomes.stored).toBeGreaterThan(700);
  sim.thaw('n2');
  await sim.settle(calls);
  expect(outcomes).toEqual({ stored: 1_600 });
});
