import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rooms } from 'chartmesh/rooms';
import { createSimulation } from 'chartmesh/testing';
import { machine } from './room.ts';

test('a room keeps its countdown and its subscriber when its node stops', async (t) => {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  t.after(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const serve = (node: string) => rooms(sim.node(node).cluster, { name: 'tables', machine });
  const sprint = await sim.settle(serve('n1').create('sprint'));
  await sim.settle(sprint.ask({ type: 'vote', by: 'ann', round: 1, card: 5 }));

  const tables = serve('n2');
  const seen: string[] = [];
  tables.get('sprint').snapshots$.subscribe(({ value }) => seen.push(value));
  await sim.until(() => seen.length > 0);
  await sim.settle(sim.node('n1').cluster.stop());
  assert.equal((await sim.settle(tables.list({ in: 'voting' })))[0]?.key, 'sprint');

  await sim.advance(60_000);
  assert.deepEqual(seen, ['voting', 'revealed']);
});
