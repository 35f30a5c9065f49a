import { onTestFinished } from 'vitest';
import { type AnyKind, entities } from '../../../src/durable/index.ts';
import {
  MemoryStore,
  type MemoryStoreOptions,
} from '../../../src/durable/store/memory/memory-store.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { type CartEntry, type CartKind, cartKind, SNAPSHOT } from './carts.ts';

export const WITH_FEED = cartKind(['report']);

/** The carts are created while the kind has no feed. `deploy` restarts nodes with another kind. */
export async function shop(
  keys: readonly string[],
  { nodes = 1, fate = undefined as MemoryStoreOptions['fate'] } = {},
) {
  const store = new MemoryStore(fate ? { fate } : {});
  const program = { kind: cartKind([]) as AnyKind, consumes: false };
  const seen: CartEntry[] = [];
  const troubled: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes,
    onStart: ({ cluster }) => {
      const served = entities(cluster, program.kind as CartKind, {
        store,
        ifIncompatible: 'serve',
      });
      if (program.consumes) served.feed('report', (all) => void seen.push(...all), { batch: 500 });
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') troubled.push(event.entity);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const carts = (node = 'n1') => entities<CartKind>(sim.node(node).cluster, { name: 'carts' });
  /** Resolves to the value or the error of a call, once the feed has caught up. */
  const run = async (call: Promise<unknown>) => {
    const outcome = await sim.settle(
      call.catch((error) => error),
      { withinMs: 120_000 },
    );
    await sim.advance(2_000);
    return outcome;
  };
  const deploy = async (kind: AnyKind, { consumes = true, on = ['n1'] } = {}) => {
    Object.assign(program, { kind, consumes });
    for (const node of on) {
      sim.kill(node, { power: false });
      sim.start(node);
    }
    await sim.advance(5_000);
  };
  await run(Promise.all(keys.map((key) => carts().create(key))));
  const snapshots = () => seen.filter(({ event }) => event.type === SNAPSHOT).map(({ key }) => key);
  /** Aborts a backfill after its first page. */
  const interrupt = () => {
    const abort = new AbortController();
    const options = { signal: abort.signal, onProgress: () => abort.abort() };
    return run(carts().backfill('report', options));
  };
  const session = await store.open('default', sim.clock);
  return { sim, carts, run, deploy, seen, snapshots, troubled, interrupt, session };
}
