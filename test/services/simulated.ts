import { onTestFinished } from 'vitest';
import type { ClusterEvent } from '../../src/index.ts';
import { createSimulation, type SimulationOptions } from '../../src/testing/index.ts';

/** Starts a simulated cluster, whose node `n1` is the caller. */
export async function simulated(nodes: number, config: SimulationOptions['config'] = {}, seed = 1) {
  const sim = createSimulation({ seed, nodes, config });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const on = (number: number) => sim.node(`n${number}`).cluster.actors;
  /** Advances the clock until the promise settles, and returns its value or its error. */
  const outcome = <T>(promise: Promise<T>) => sim.settle(promise.catch((error) => error));
  return {
    sim,
    on,
    outcome,
    users: on(1).service('users'),
    pause: (ms: number) => new Promise<void>((resolve) => sim.clock.setTimeout(resolve, ms)),
    eventsOn(number: number, type: ClusterEvent['type']) {
      const events: ClusterEvent[] = [];
      const { events$ } = sim.node(`n${number}`).cluster;
      events$.subscribe((event) => event.type === type && events.push(event));
      return events;
    },
    /** Begins a call every `gapMs`, and counts the calls by their reply, reason or code. */
    async tally(count: number, call: (index: number) => Promise<unknown>, gapMs = 20) {
      const calls = [];
      for (let index = 0; index < count; index += 1) {
        calls.push(call(index).then(String, (error) => error.reason ?? error.code));
        if (gapMs > 0) await sim.advance(gapMs);
      }
      const counts: Record<string, number> = {};
      for (const each of await sim.settle(Promise.all(calls)))
        counts[each] = (counts[each] ?? 0) + 1;
      return counts;
    },
  };
}

export function fail(): never {
  throw new Error('the pool is closed');
}

export const hang = () => new Promise<never>(() => {});
