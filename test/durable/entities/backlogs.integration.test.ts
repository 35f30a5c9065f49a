/** Many creations of jobs at once, and the backlog that they leave under a limit. */
import { expect, onTestFinished, test } from 'vitest';
import { defineKind, entities, limits } from '../../../src/durable/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

/** Starts n1. Jobs run one at a time, and n2 serves them once it is started. */
async function open({ latencyMs = 1, jobMs = 10 } = {}) {
  const ran: number[] = [];
  const machine = sequence<{ n: number }>()
    .step(
      'call',
      ({ input }) => {
        ran.push(input.n);
        return new Promise<void>((resolve) => sim.clock.setTimeout(resolve, jobMs));
      },
      { limit: limit('api', { concurrency: 1 }) },
    )
    .done();
  const kind = defineKind({ name: 'jobs', machine });
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    store: { latencyMs: { min: latencyMs, max: latencyMs } },
    onStart: ({ cluster }) => void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  await sim.advance(10_000);
  const { cluster } = sim.node('n1');
  const jobs = entities<typeof kind>(cluster, { name: 'jobs' }, { store: sim.store });
  const add = (count: number) => Promise.all(upTo(count).map((n) => jobs.create(`j${n}`, { n })));
  return { sim, cluster, jobs, ran, add };
}

test('a job behind 2,000 others can be read and cancelled, and the others run once each', async () => {
  const { sim, cluster, jobs, ran, add } = await open();
  await sim.settle(limits(cluster).pause('api'));
  await sim.settle(add(2_010));
  for (const n of [-1, -2, -3]) await sim.settle(jobs.create(`last${n}`, { n }));
  expect(await sim.settle(jobs.get('last-1').snapshot())).toMatchObject({ status: 'active' });
  await sim.settle(jobs.deliver('last-2', { type: 'cancel' }));
  await sim.settle(limits(cluster).resume('api'));
  await sim.advance(60_000);
  expect([ran.length, new Set(ran).size, ran.slice(-2)]).toEqual([2_012, 2_012, [-1, -3]]);
});

test('jobs run in the order of their `create` calls, even if `wait` alternates between true and false', async () => {
  const { sim, cluster, jobs, ran } = await open();
  await sim.settle(limits(cluster).pause('api'));
  for (const n of upTo(6)) {
    await sim.settle(jobs.create(`j${n}`, { n }, { wait: n % 2 === 0 }));
    await sim.advance(20);
  }
  await sim.settle(limits(cluster).resume('api'));
  await sim.advance(1_000);
  expect(ran).toEqual([0, 1, 2, 3, 4, 5]);
});

test('queued jobs keep their order when a deploy replaces their node', async () => {
  const { sim, cluster, jobs, ran } = await open();
  await sim.settle(limits(cluster).pause('api'));
  for (const n of upTo(6)) {
    await sim.settle(jobs.create(`j${n}`, { n }));
    await sim.advance(100);
  }
  await sim.settle(cluster.stop());
  sim.start('n2');
  await sim.advance(5_000);
  await sim.settle(limits(sim.node('n2').cluster).resume('api'));
  await sim.advance(5_000);
  expect(ran).toEqual([0, 1, 2, 3, 4, 5]);
});

test('300 waiting creations with `replaceFinished` run a long job once, and a later one runs it again', async () => {
  const { sim, jobs, ran } = await open({ jobMs: 5_000 });
  const create = () => jobs.create('j', { n: 1 }, { wait: false, ifExists: 'replaceFinished' });
  await sim.settle(Promise.all(upTo(300).map(create)));
  await sim.advance(20_000);
  expect(ran).toEqual([1]);
  await sim.settle(create());
  await sim.advance(20_000);
  expect(ran).toEqual([1, 1]);
});

test('1,100 concurrent creations all succeed if the node stops at the same time, and the store takes 200 ms', async () => {
  const { sim, cluster, add } = await open({ latencyMs: 200 });
  const [created] = await sim.settle(Promise.all([add(1_100), cluster.stop()]));
  expect(created).toHaveLength(1_100);
});

test('a node with 600 pending creations stops within ten seconds while the store is unavailable', async () => {
  const { sim, cluster, add } = await open();
  sim.store.cut();
  const began = sim.clock.now();
  await sim.settle(Promise.allSettled([add(600), cluster.stop()]));
  expect(sim.clock.now() - began).toBeLessThan(10_000);
});
