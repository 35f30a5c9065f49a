/**
 * What `EntityTable.inspect` reports as the `holder` of an entity: the reason why its pending work
 * is not running.
 */
import { expect, onTestFinished, test } from 'vitest';
import { type AnyStateMachine, createMachine, fromCallback, setup } from 'xstate';
import { viewLines } from '../../../src/cli/inspect/view-lines.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { LocalNode } from '../../support/local-node.ts';

const endless = (options = {}) =>
  setup({
    actors: { work: step(() => new Promise(() => {}), { timeoutMs: 600_000, ...options }) },
  }).createMachine({
    initial: 'open',
    states: {
      open: { on: { go: 'working' }, after: { 60000: 'working' } },
      working: { invoke: { id: 'work', src: 'work' } },
    },
  });

async function serve(machine: AnyStateMachine, options = {}) {
  const kind = defineKind({ name: 'jobs', machine, idleMs: 1_000, ...options });
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    onLife: ({ cluster }) => void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const cluster = () => sim.node('n1').cluster;
  const jobs = entities<typeof kind>(cluster(), { name: 'jobs' });
  const holderOf = async (key: string) => {
    const shown = new InventoryReader(cluster()).show({ machine: 'entity:jobs', key });
    return (await sim.settle(shown))?.holder;
  };
  const create = (count: number) =>
    sim.settle(Promise.all(Array.from({ length: count }, (_, n) => jobs.create(`j-${n}`))));
  return { sim, jobs, cluster, holderOf, create };
}

test('an entity whose step is queued has the holder `permit`, and a running or sleeping entity has none', async () => {
  const { sim, jobs, holderOf, create } = await serve(endless({ concurrency: 1 }));
  await create(3);
  for (const key of ['j-0', 'j-1']) await sim.settle(jobs.get(key).ask({ type: 'go' }));
  await sim.advance(5_000);
  expect([await holderOf('j-0'), await holderOf('j-1'), await holderOf('j-2')]).toEqual([
    undefined,
    { type: 'permit', steps: [{ step: 'work', limit: null }] },
    undefined,
  ]);
});

test('a due entity has the holder `max_awake` while all slots are taken', async () => {
  const { sim, jobs, holderOf, create } = await serve(endless(), { maxAwake: 1 });
  await create(2);
  await sim.settle(jobs.get('j-0').ask({ type: 'go' }));
  await sim.advance(70_000);
  expect(await holderOf('j-1')).toEqual({ type: 'max_awake' });
});

test('after repeated crashes, all suspected entities but one have the holder `isolation`, and `show` explains it', {
  tags: 'slow',
}, async () => {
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

test('an entity whose step may not start during a hand-over has the holder `ownership`', async () => {
  const { sim, jobs, cluster, holderOf, create } = await serve(endless(), { handOverMs: 600_000 });
  await create(2);
  await sim.settle(jobs.get('j-0').ask({ type: 'go' }));
  void entities(cluster(), { name: 'jobs' }).stop();
  await sim.advance(70_000);
  expect(await holderOf('j-1')).toEqual({ type: 'ownership' });
  // A stop would wait for the endless step.
  sim.kill('n1');
});

test('when many entities are due at once, the later ones have the holder `load_window`', {
  tags: 'slow',
}, async () => {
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

test('an entity that waits behind a full wake-up queue has the holder `wake_queue`', {
  tags: 'full',
}, async () => {
  const { sim, holderOf, create } = await serve(endless(), { maxAwake: 1 });
  await create(1_050);
  await sim.advance(300_000);
  expect(await holderOf('j-1049')).toEqual({ type: 'wake_queue' });
});

test('an entity whose write fails has the holder `backoff`, with the error', {
  tags: 'slow',
}, async () => {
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
