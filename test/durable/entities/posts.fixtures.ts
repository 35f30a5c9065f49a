import { onTestFinished } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { tabKind } from './tabs.ts';

export const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

/** n1 and n2 serve, and n3 only asks. */
export async function start() {
  const letters: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: 3,
    onStart: ({ name, cluster }) => {
      if (name !== 'n3') entities(cluster, tabKind);
      cluster.actors.deadLetters$.subscribe(({ target, error }) => {
        letters.push(`${target} ${Reflect.get(error ?? {}, 'reason')}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const on = (node: string) => entities<typeof tabKind>(sim.node(node).cluster, { name: 'tabs' });
  const tabs = on('n3');
  const outcome = (promise: Promise<unknown>) => sim.settle(promise.catch((error) => error));
  await sim.settle(tabs.create('a', { guest: 'ann' }));
  const items = async (afterMs: number) => {
    await sim.advance(afterMs);
    return (await sim.settle(tabs.get('a').snapshot()))?.context.items;
  };
  return { sim, on, tabs, tab: tabs.get('a'), outcome, items, letters };
}
