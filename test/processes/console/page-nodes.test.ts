/**
 * The console's matrix of connections between nodes, for a cluster whose connections do not fit in
 * one page of a list.
 */
import { expect, onTestFinished, test } from 'vitest';
import { findingsOf } from '../../../src/console/problems/findings.ts';
import { readMesh, shortNames } from '../../../src/console/problems/mesh.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { createSimulation } from '../../../src/testing/index.ts';

test('a frozen node appears as silent in its column of the connection matrix, and is the only problem reported', async () => {
  const sim = createSimulation({ seed: 7, nodes: 16 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  sim.freeze('n5');
  await sim.advance(9_000);

  const reader = new InventoryReader(sim.node('n1').cluster);
  const counts = await sim.settle(reader.counts({ timeoutMs: 1_000 }));
  const mesh = await sim.settle(readMesh(reader, counts));
  expect(mesh.rows).toEqual([
    ...['-...s...........', '.-..s...........', '..-.s...........', '...-s...........'],
    ...['????-???????????', '....s-..........', '....s.-.........', '....s..-........'],
    ...['....s...-.......', '....s....-......', '....s.....-.....', '....s......-....'],
    ...['....s.......-...', '....s........-..', '....s.........-.', '....s..........-'],
  ]);
  const names = shortNames(mesh.nodes);
  const around = { now: sim.clock.wallNow(), counts, mesh, names, news: [] };
  expect(findingsOf(around)).toMatchObject([
    { title: 'n5 is silent', detail: '15 of 15 nodes receive nothing from it' },
  ]);
});
