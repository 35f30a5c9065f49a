/** A simulated cluster whose nodes each start with their own definition of the kind `orders`. */
import { onTestFinished } from 'vitest';
import { setup } from 'xstate';
import {
  check,
  defineKind,
  type EntitiesOf,
  entities,
  migrateAll,
} from '../../../src/durable/index.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';
import type { LooseKind } from './deploy.ts';

/** The first state is the initial one. */
export function orders(states: object, { actors, delays, config, ...options }: Parts = {}) {
  const chart = { initial: Object.keys(states)[0], states, ...config };
  const machine = setup({ actors, delays } as never).createMachine(chart as never);
  return defineKind({
    name: 'orders',
    machine,
    idleMs: 1_000,
    handOverMs: 100,
    ...options,
  }) as LooseKind;
}
type Parts = { actors?: object; delays?: object; config?: object; [option: string]: unknown };

export async function rollout(first: LooseKind, options: Partial<SimulationOptions> = {}) {
  const code = new Map<string, { kind: LooseKind; serving: object }>();
  const served = new Map<string, EntitiesOf<LooseKind>>();
  const on = (name = 'n1') => served.get(name) as EntitiesOf<LooseKind>;
  const troubles: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: 3,
    ...options,
    onStart: ({ name, cluster }) => {
      const { kind, serving } = code.get(name) ?? {};
      served.set(name, entities(cluster, kind as LooseKind, serving) as never);
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') troubles.push((event.error as Error).message);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const wait = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 600_000 });
  const stop = async (name: string) => {
    await wait(sim.node(name).cluster.stop());
    sim.kill(name);
  };
  /** Resolves to 'starts', or to the refusal, after which the node is stopped. */
  const start = async (name: string, kind: LooseKind, serving: object = {}) => {
    code.set(name, { kind, serving });
    sim.start(name);
    const refusal = await wait(on(name).started.catch((error) => error));
    if (!refusal) return 'starts';
    await stop(name);
    return refusal.message.replace('Invalid use of entities: ', '').replace(/\. To serve .*/, '');
  };
  const checked = (kind: LooseKind) => wait(check(kind, { store: sim.store }));
  await start('n1', first);
  return {
    sim,
    wait,
    troubles,
    start,
    stop,
    check: checked,
    on,
    migrate: (kind: LooseKind) => wait(migrateAll(kind, { store: sim.store })),
    /** Replaces the code of n1. */
    async deploy(kind: LooseKind, serving?: object) {
      if (sim.node('n1').cluster.getStatus() === 'running') await stop('n1');
      return start('n1', kind, serving);
    },
    /** Creates an entity, sends it the events, and lets it leave the memory. */
    async add(key: string, ...types: string[]) {
      const entity = await wait(on().create(key, {}));
      for (const type of types) await wait(entity.ask({ type }));
      await sim.advance(100);
    },
  };
}
