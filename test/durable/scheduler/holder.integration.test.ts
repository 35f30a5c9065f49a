import { expect, test } from 'vitest';
import { createMachine, fromCallback } from 'xstate';
import { viewLines } from '../../../src/cli/inspect/view-lines.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';
import { endless, serve } from './holder.fixtures.ts';

test('after repeated crashes, all suspected entities but one have the holder `isolation`, and `show` explains it', async () => {
  let starts = 0;
  const work = fromCallback(() => {
    starts += 1;
  });
  const { sim, cluster, create } = await serve(createMachine({ invoke: { src: work } }));
  await create(2);
  for (let crash = 0; crash < 5; crash += 1) {
    sim.kill('n1', { power: false });
    starts = 0;
    sim.start('n1');
    await sim.until(() => starts > 0, { withinMs: 60_000 });
    await sim.advance(200);
  }
  const reader = new InventoryReader(cluster());
  const shown = ['j-0', 'j-1'].map((key) => reader.show({ machine: 'entity:jobs', key }));
  const held = (await sim.settle(Promise.all(shown))).filter((view) => view?.holder);
  expect(held).toMatchObject([{ holder: { type: 'isolation' } }]);
  expect(viewLines(Object({ id: 'jobs/j', view: held[0], work: [], now: 0 }))).toContain(
    'held: it waits for its turn in crash isolation, since a process died or lost its lease during its work',
  );
});

test('when many entities are due at once, the later ones have the holder `load_window`', async () => {
  const machine = createMachine({
    initial: 'open',
    states: { open: { after: { 60000: 'late' } }, late: {} },
  });
  const { sim, holderOf, create } = await serve(machine);
  await create(400);
  await sim.advance(55_000);
  sim.store.degrade({ latencyMs: { min: 200, max: 200 } });
  await sim.advance(5_500);
  expect(await holderOf('j-399')).toEqual({ type: 'load_window' });
});

test('an entity that waits behind a full wake-up queue has the holder `wake_queue`', async () => {
  const { sim, holderOf, create } = await serve(endless(), { maxAwake: 1 });
  await create(1_050);
  await sim.advance(300_000);
  expect(await holderOf('j-1049')).toEqual({ type: 'wake_queue' });
});

test('an entity whose write fails has the holder `backoff`, with the error', async () => {
  let isBroken = false;
  const store = memoryStore({
    fate: (statement) => (isBroken && statement === 'write' ? { lost: 'refused' } : null),
  });
  const { cluster } = await LocalNode.start({ nodeName: 'one' });
  const job = await entities(
    cluster,
    defineKind({ name: 'jobs', machine: createMachine({ on: { go: {} } }) }),
    { store },
  ).create('j-0');
  isBroken = true;
  await job.post({ type: 'go' });
  const reader = new InventoryReader(cluster);
  await expect
    .poll(async () => (await reader.show({ machine: 'entity:jobs', key: 'j-0' }))?.holder)
    .toEqual({ type: 'backoff', error: expect.stringContaining('memory') });
  isBroken = false;
  await cluster.stop();
});
