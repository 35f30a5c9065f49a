import { once } from 'node:events';
import type { ServiceCall, ServiceMethod } from '../../src/index.ts';
import type { SimulationOptions } from '../../src/testing/index.ts';
import { simulated } from './simulated.ts';

export const ENDLESS = { timeoutMs: Number.POSITIVE_INFINITY };

/** Reads a stream to its end. `end` is `done`, or the error's reason or code. */
export async function drained(stream: AsyncIterable<unknown>, each?: (item: never) => unknown) {
  const items: unknown[] = [];
  try {
    for await (const item of stream) {
      items.push(item);
      await each?.(item as never);
    }
    return { items, end: 'done', error: undefined };
  } catch (caught) {
    const error = caught as Error & { reason?: string; code?: string; delivered?: string };
    return { items, end: error.reason ?? error.code, error };
  }
}

/** Yields one item, and then waits until its caller has left. */
export async function* watch(_: unknown, { signal }: ServiceCall) {
  yield 'first';
  if (!signal.aborted) await once(signal, 'abort');
}

/** A simulated cluster in which `n2` serves the methods, and `n1` is the caller. */
export async function streaming(
  methods: Record<string, ServiceMethod>,
  config: SimulationOptions['config'] = {},
  nodes = 2,
) {
  const world = await simulated(nodes, config);
  const replica = await world.outcome(world.on(2).serve('users', methods));
  const read = (...args: Parameters<typeof world.users.stream>) =>
    world.sim.settle(drained(world.users.stream(...args)));
  return { ...world, read, replica };
}
