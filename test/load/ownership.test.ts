/** Steps and actions of entities that wait for the thread, while their node may lose its lease. */
import { describe, expect, test } from 'vitest';
import { defineKind, entities } from '../../src/durable/index.ts';
import { sequence } from '../../src/machine.ts';
import type { SimulationOptions } from '../../src/testing/index.ts';
import { type BlockingCluster, blockingCluster, range } from './blocking.ts';

/** Starts the workers `n2` and `n3`, whose jobs have one step that blocks for 50 ms. */
async function jobWorkers(options: SimulationOptions = {}, atMostOnce = false) {
  const site = await blockingCluster({ nodes: 3, ...options });
  const kindOn = (node: string) => {
    const render = async ({ input }: { input: { id: number } }) => site.work(node, input.id);
    const machine = sequence<{ id: number }>().step('render', render, { atMostOnce }).done();
    return defineKind({ name: 'reports', machine });
  };
  for (const node of ['n2', 'n3']) entities(site.cluster(node), kindOn(node));
  await site.sim.advance(15_000);
  const reports = entities<ReturnType<typeof kindOn>>(site.cluster('n1'), { name: 'reports' });
  const create = (count: number) =>
    Promise.all(range(count).map((id) => reports.create(`r-${id}`, { id })));
  return { ...site, create };
}

const sortedIds = ({ ids }: Pick<BlockingCluster, 'ids'>) =>
  (ids() as number[]).sort((a, b) => a - b);

test.each([
  ['fast links', {}],
  [
    'slow links and a slow store',
    { network: { latencyMs: { min: 100, max: 200 } }, store: { latencyMs: { min: 20, max: 50 } } },
  ],
])(
  'with %s, 15 s of steps on each of two workers cause no `nodeDown`, no lost lease and no repeated step',
  async (_, options) => {
    const site = await jobWorkers(options);
    const before = site.events.length;
    await site.sim.settle(site.create(600));
    // The creations are stored and confirmed while most steps still wait.
    expect(site.runs.length).toBeLessThan(300);
    await site.sim.advance(25_000);
    expect(sortedIds(site)).toEqual(range(600));
    expect(site.downs).toEqual([]);
    expect(site.events.slice(before).map(({ type }) => type)).toEqual([]);
  },
);

test('the `atMostOnce` steps that wait on a stopping worker run once, on the other worker', async () => {
  const site = await jobWorkers({}, true);
  await site.sim.settle(site.create(400));
  await site.sim.settle(site.cluster('n2').stop());
  expect(site.runs.filter(({ node }) => node === 'n2').length).toBeLessThan(150);
  await site.sim.advance(30_000);
  expect(sortedIds(site)).toEqual(range(400));
});

describe.each(['steps', 'actions'])('%s that wait on a worker', (type) => {
  /** Gives `n2` about 10 s of work, and returns once all of it is stored. */
  async function backlog() {
    const site = await jobWorkers();
    if (type === 'steps') await site.sim.settle(site.create(400));
    else {
      const refs = await site.entities(200);
      for (const [id, ref] of refs.entries()) ref.send({ type: 'act', id });
      await site.sim.advance(500);
      entities(site.cluster('n3'), defineKind({ name: 'workers', machine: site.worker('n3') }));
    }
    const startedAfter = (at: number) =>
      site.runs.filter((run) => run.node === 'n2' && run.at > at);
    const count = type === 'steps' ? 400 : 200;
    return {
      ...site,
      startedAfter,
      missing: () => range(count).filter((id) => !site.ids().includes(id)),
    };
  }

  test('do not start there once its lease may have expired without a store', async () => {
    const { sim, startedAfter, missing } = await backlog();
    const cutAt = sim.clock.now();
    sim.store.cut('n2');
    await sim.advance(40_000);
    expect(startedAfter(cutAt).length).toBeGreaterThan(0);
    expect(startedAfter(cutAt + 4_000)).toEqual([]);
    expect(missing()).toEqual([]);
  });

  test('do not start there after a pause in which another worker has taken over', async () => {
    const { sim, pause, startedAfter, missing } = await backlog();
    await pause('n2', 10_000);
    const thawedAt = sim.clock.now();
    await sim.advance(100);
    expect(startedAfter(thawedAt - 1)).toEqual([]);
    await sim.advance(40_000);
    expect(missing()).toEqual([]);
  });
});

test('the waiting actions of the only worker run once, and in slices, after a pause of 10 s', async () => {
  const site = await blockingCluster();
  for (const [id, ref] of (await site.entities(100)).entries()) ref.send({ type: 'act', id });
  await site.sim.advance(500);
  await site.pause('n2', 10_000);
  await site.sim.advance(10_000);
  expect(sortedIds(site)).toEqual(range(100));
  expect(site.longestBlockMs()).toBeLessThanOrEqual(500);
});

test('after the host has been suspended, waiting actions start only once the store has answered', async () => {
  const { entities, sim, runs } = await blockingCluster();
  for (const [id, ref] of (await entities(100)).entries()) ref.send({ type: 'act', id });
  // By then all records are stored, so that no write notices the suspension.
  await sim.advance(2_500);
  const { length } = runs;
  // The monotonic clock stands still during a suspension, so only the wall clock shows it.
  sim.node('n2').clock.jumpWall(60_000);
  sim.store.degrade({ latencyMs: { min: 400, max: 400 } });
  await sim.advance(700);
  expect(runs).toHaveLength(length);
  await sim.advance(10_000);
  expect(runs).toHaveLength(100);
});
