/** A simulated cluster in which the nodes `old1` and `old2` are replaced by `new1` and `new2`. */
import { onTestFinished } from 'vitest';
import { type AnyKind, entities } from '../../../src/durable/index.ts';
import { handleOf } from '../../../src/operations/handles.ts';
import type { Clock } from '../../../src/ports.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const KEYS = Array.from({ length: 12 }, (_, at) => `o-${at}`);
const NAMES = ['old1', 'old2', 'new1', 'new2'];

/** Starts the old nodes, and creates an entity of the kind `orders` for each of `KEYS`. */
export async function deployOf(kindOf: (isNew: boolean, clock: Clock) => AnyKind) {
  const warnings: string[] = [];
  const started = new Map<string, Promise<void>>();
  const sim = createSimulation({
    seed: 1,
    nodes: NAMES.map((name) => ({ name, seeds: NAMES.filter((other) => other !== name) })),
    config: { logger: false },
    onStart: ({ name, cluster, clock }) => {
      started.set(name, entities(cluster, kindOf(name.startsWith('new'), clock)).started);
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') warnings.push(`${name} ${event.code}`);
        if (event.type === 'entity.halted') warnings.push(`${name} halted`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const on = (name: string) => handleOf(sim.node(name).cluster, 'orders');
  const settle = <T>(call: Promise<T>) => sim.settle(call, { withinMs: 600_000 });
  const all = (call: (key: string) => Promise<unknown>) =>
    settle(Promise.all(KEYS.map((key) => call(key).catch((error) => error))));
  const start = async (name: string) => {
    sim.start(name);
    await settle(started.get(name) as Promise<void>);
  };
  const stop = async (name: string) => {
    await settle(sim.node(name).cluster.stop());
    sim.kill(name);
  };
  for (const name of ['old1', 'old2']) await start(name);
  await sim.advance(2_000);
  await all((key) => on('old1').create(key, undefined));
  return {
    sim,
    on,
    all,
    start,
    stop,
    warnings,
    post: (name: string, type: string) => all((key) => on(name).get(key).post({ type })),
    ask: (name: string, type: string) =>
      all((key) =>
        on(name)
          .get(key)
          .ask({ type } as never),
      ),
    states: (name: string) => all((key) => on(name).get(key).snapshot()),
    letters: async (name: string) =>
      (await settle(on(name).deadLetters())).map(({ reason }) => reason),
    /** The rest of the deploy, once `new1` runs. */
    finish: async () => {
      await stop('old1');
      await start('new2');
      await stop('old2');
    },
  };
}

/** The expectation for a value that is the same for all keys. */
export const each = <T>(value: T): T[] => KEYS.map(() => value);
