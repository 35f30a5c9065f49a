import { onTestFinished } from 'vitest';
import {
  entities,
  type Feed,
  type FeedEntry,
  FeedError,
  type Transaction,
} from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { sell, type TillKind, tillKind } from './till.ts';

export type Handle = (entry: FeedEntry<TillKind>, tx: Transaction, node: string) => unknown;

export const record: Handle = ({ key, seq }, tx) => tx.query('insert', [`${key}${seq}`]);
export const upTo = (count: number) => Array.from({ length: count }, (_, n) => n + 1);

export async function shop(
  handle: Handle | null,
  { nodes = 1, seed = 1, on = /./, batch = 0 } = {},
) {
  const program = { feeds: ['sales'], handle };
  /** The entries of each call of a batch handler. */
  const batches: string[][] = [];
  const consumers = new Map<string, Feed>();
  const told: { entity: string; error: unknown }[] = [];
  const written: string[] = [];
  const consume = (node: string, cluster = sim.node(node).cluster) => {
    const tills = entities(cluster, tillKind(program.feeds));
    if (program.handle === null || !on.test(node)) return;
    const handleAll = async (entries: FeedEntry<TillKind>[], tx: Transaction) => {
      batches.push(entries.map(({ key, seq }) => `${key}${seq}`));
      for (const entry of entries) await program.handle?.(entry, tx, node);
    };
    const feed = batch
      ? tills.feed('sales', handleAll, { batch })
      : tills.feed('sales', async (entry, tx) => program.handle?.(entry, tx, node));
    consumers.set(node, feed);
  };
  const sim = createSimulation({
    seed,
    nodes,
    onStart: ({ name, cluster }) => {
      consume(name, cluster);
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') told.push(event);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const unwatch = sim.store.onCommit(({ values }) => written.push(String(values[0])));
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(2_000);
  const tills = () => entities<TillKind>(sim.node('n1').cluster, { name: 'tills' });
  const session = await sim.store.open('default', sim.clock);
  return {
    sim,
    program,
    batches,
    consumers,
    consume,
    written,
    unwatch,
    tills,
    session,
    /** The reported errors, each as `entity reason`. */
    told: () => told.map(({ entity, error }) => `${entity} ${FeedError.is(error) && error.reason}`),
    error: () => told[0]?.error,
    lag: () => sim.settle(session.feedLag()),
    /** Makes one sale for each of the keys. A string stands for its letters. */
    sell: async (keys: Iterable<string>) => {
      await sim.settle(Promise.all([...keys].map((key) => tills().get(key).ask(sell(5)))));
    },
    of: (key: string) => written.filter((step) => step.startsWith(key)),
    restart: async () => {
      sim.kill('n1', { power: false });
      sim.start('n1');
      await sim.advance(3_000);
    },
  };
}
