import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rooms } from 'chartmesh/sharding';
import { createSimulation } from 'chartmesh/testing';
import { machine } from './room.ts';

test('a room keeps its delay and its subscriber when its node stops', async (t) => {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  t.after(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const serve = (node: string) => rooms(sim.node(node).cluster, { name: 'chats', machine });
  const tea = await sim.settle(serve('n1').create('tea', { name: 'Tea' }));
  await sim.settle(tea.ask({ type: 'say', line: { user: 'ann', text: 'Hello' } }));

  const chats = serve('n2');
  const seen: string[] = [];
  chats.get('tea').snapshots$.subscribe(({ value }) => seen.push(value));
  await sim.until(() => seen.length > 0);
  await sim.settle(sim.node('n1').cluster.stop());
  assert.equal((await sim.settle(chats.list({ in: 'chatting' })))[0]?.key, 'tea');

  await sim.advance(30_000);
  assert.deepEqual(seen, ['chatting', 'quiet']);
});
