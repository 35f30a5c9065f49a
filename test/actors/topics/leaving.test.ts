/** The gaps that a leaving node causes for the publishers that it knows. */
import { expect, test } from 'vitest';
import { createSimulation } from '../../../src/testing/index.ts';

test('when a node leaves, only the peer that has never met its publisher gets a gap', async () => {
  const seen: string[] = [];
  const sim = createSimulation({ seed: 1, nodes: 4 });
  for (const name of ['n1', 'n2', 'n3']) sim.start(name);
  await sim.advance(3_000);
  sim.cut('n4', ['n3']);
  sim.start('n4');
  await sim.advance(10_000);
  for (const name of ['n2', 'n3']) {
    const { messages$, gaps$ } = sim.node(name).cluster.topic('news');
    messages$.subscribe(() => seen.push(`${name} message`));
    gaps$.subscribe(() => seen.push(`${name} gap`));
  }
  sim.node('n4').cluster.topic('news').publish('hello');
  await sim.advance(100);
  expect(seen).toEqual(['n2 message']);
  await sim.settle(sim.node('n1').cluster.stop());
  await sim.advance(100);
  expect(seen).toEqual(['n2 message', 'n3 gap']);
});
