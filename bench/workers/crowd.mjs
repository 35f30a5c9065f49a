// Twenty simulated workers drain a backlog. As in PostgreSQL, each compare-and-swap of the limit's
// row locks that row until its commit, even if the comparison fails.
import { defineKind, entities, limit, load, sequence } from '../support/build.mjs';
import { aroundSwaps } from './swaps.mjs';

const { limits } = await load('durable/index.js');
const { createSimulation, seededRandom } = await load('testing/index.js');

export const NODES = 20;
export const SLOTS = 10;
const JOB_MS = 500;
const COMMIT_MS = 4;
const WARM_UP_MS = 3_000;
const WATCH_MS = 4_000;
/** Enough jobs that no worker's queue becomes empty. */
const JOBS = 4_400;

/**
 * Returns the achieved fraction of the ideal rate, which keeps all slots busy, and the number of
 * compare-and-swaps per job.
 */
export async function drainOnCrowd(seed, options) {
  const random = seededRandom(seed);
  const calls = new Map();
  let [jobs, unlockedAt, swaps, repeats] = [null, 0, 0, 0];
  const onStart = ({ cluster, clock }) => {
    const sleep = (ms) => new Promise((done) => clock.setTimeout(done, ms));
    const work = ({ input: { n } }) => {
      const [from, ms] = [sim.clock.now(), JOB_MS * (0.5 + random.float())];
      if (calls.has(n)) repeats += 1;
      calls.set(n, { from, to: from + ms });
      return sleep(ms);
    };
    const store = aroundSwaps(sim.store, async (send) => {
      swaps += 1;
      unlockedAt = Math.max(unlockedAt, sim.clock.now()) + COMMIT_MS;
      await sleep(unlockedAt - sim.clock.now());
      return send();
    });
    const machine = sequence()
      .step('work', work, { limit: limit('api', options) })
      .done();
    jobs = entities(cluster, defineKind({ name: 'jobs', machine }), { store });
  };
  const sim = createSimulation({
    ...{ seed, nodes: NODES, maxTraceLines: 1, onStart },
    store: { latencyMs: { min: 0.9, max: 1.1 } },
    network: { latencyMs: { min: 0.2, max: 0.3 } },
  });
  sim.start();
  await sim.advance(8_000);
  const operator = limits(sim.node('n1').cluster);
  await sim.settle(operator.pause('api'));
  await sim.settle(Promise.all(Array.from({ length: JOBS }, (_, n) => jobs.create(`${n}`, { n }))));
  await sim.settle(operator.resume('api'));
  await sim.advance(WARM_UP_MS);
  const before = { at: sim.clock.now(), swaps, calls: calls.size };
  await sim.advance(WATCH_MS);
  if (repeats > 0) throw new Error(`seed ${seed}: ${repeats} jobs ran twice`);
  let busyMs = 0;
  for (const { from, to } of calls.values())
    busyMs += Math.max(0, Math.min(to, sim.clock.now()) - Math.max(from, before.at));
  const swapsPerJob = (swaps - before.swaps) / (calls.size - before.calls);
  await sim.dispose();
  return { share: busyMs / WATCH_MS / NODES / SLOTS, swapsPerJob };
}
