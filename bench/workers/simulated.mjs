// Plays jobs on simulated workers under `perNode`, and on an ideal shared queue.
import { defineKind, entities } from '../../dist/durable/index.js';
import { limit, sequence } from '../../dist/machine.js';
import { createSimulation, seededRandom } from '../../dist/testing/index.js';

const JOB_MS = 10_000;
const JOBS = 200;
const LOAD = 0.7;
const LIMIT_MS = 7_200_000;

/** The mean wait on four workers of one slot. Arrivals and durations are exponential. */
export function meanWaitMs(seed) {
  const random = seededRandom(seed);
  const around = (meanMs) => Math.ceil(-Math.log(1 - random.float()) * meanMs);
  const workers = Array(4).fill({ slots: 1, slowness: 1 });
  let at = 0;
  const jobs = Array.from({ length: JOBS }, () => {
    at += around(JOB_MS / workers.length / LOAD);
    return { at, ms: around(JOB_MS) };
  });
  const mean = (runs) => runs.reduce((sum, run) => sum + run.start - run.at, 0) / JOBS;
  return compare(seed, workers, jobs, mean);
}

/** The time for a backlog on workers that differ in size and speed. */
export function backlogMs(seed) {
  const random = seededRandom(seed);
  const workers = [
    { slots: 1, slowness: 2 },
    { slots: 2, slowness: 1 },
    { slots: 6, slowness: 1 },
  ];
  const jobs = Array.from({ length: JOBS }, () => ({
    at: 0,
    ms: Math.ceil(JOB_MS * (0.5 + random.float())),
  }));
  return compare(seed, workers, jobs, (runs) => Math.max(...runs.map(({ end }) => end)));
}

async function compare(seed, workers, jobs, figureOf) {
  const measured = figureOf(await onCluster(seed, workers, jobs));
  return { measured, ideal: figureOf(onIdealQueue(workers, jobs)) };
}

/** The first free slot takes the oldest job, without any delay. */
function onIdealQueue(workers, jobs) {
  const slots = workers.flatMap(({ slots: length, slowness }) =>
    Array.from({ length }, () => ({ slowness, freeAt: 0 })),
  );
  return jobs.map(({ at, ms }) => {
    const [slot] = slots.sort((a, b) => a.freeAt - b.freeAt);
    const start = Math.max(at, slot.freeAt);
    slot.freeAt = start + ms * slot.slowness;
    return { at, start, end: slot.freeAt };
  });
}

async function onCluster(seed, workers, jobs) {
  const [runs, handles] = [[], []];
  let isExceeded = false;
  const onStart = ({ cluster, clock }) => {
    const { slots, slowness } = workers[handles.length];
    let running = 0;
    const work = async ({ input: { at, ms } }) => {
      const start = elapsedMs();
      running += 1;
      isExceeded ||= running > slots;
      await new Promise((done) => clock.setTimeout(done, ms * slowness));
      running -= 1;
      runs.push({ at, start, end: elapsedMs() });
    };
    const options = { limit: limit('cpu', { perNode: slots }), timeoutMs: LIMIT_MS };
    const machine = sequence().step('work', work, options).done();
    handles.push(entities(cluster, defineKind({ name: 'jobs', machine })));
  };
  const sim = createSimulation({ seed, nodes: workers.length, maxTraceLines: 1, onStart });
  sim.start();
  await sim.advance(10_000);
  const beganAt = sim.clock.now();
  const elapsedMs = () => sim.clock.now() - beganAt;
  for (const [n, job] of jobs.entries())
    sim.clock.setTimeout(() => void handles[0].create(`${seed}-${n}`, job), job.at);
  await sim.until(() => runs.length >= jobs.length, { withinMs: LIMIT_MS });
  await sim.advance(1_000);
  const done = await sim.settle(handles[0].count({ status: 'done' }));
  await sim.dispose();
  if (isExceeded) throw new Error(`seed ${seed}: a node has exceeded its perNode`);
  if (done !== runs.length) throw new Error(`seed ${seed}: ${runs.length} calls for ${done} jobs`);
  return runs;
}
