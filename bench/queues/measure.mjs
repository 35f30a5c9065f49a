// One measurement: a producer adds jobs while workers drain them, each in a new process.
import { once } from 'node:events';
import { fork } from '../../harness/child-process.mjs';
import { cpuMsOf } from '../support/process-usage.mjs';
import { onPostgres, onRedis, until } from './servers.mjs';

const SLOTS = 10;
const LIMIT_MS = 1_800_000;

const sum = (values) => values.reduce((total, value) => total + value, 0);

/**
 * With `isHeld`, the first jobs wait until all are added, so that only the draining counts. Throws
 * if a job has not run exactly once, or if more than `SLOTS` ran at a time.
 */
export function measure(given) {
  const options = { slots: SLOTS, workers: 1, jobMs: 0, delayMs: 0, ...given };
  return (options.isOnRedis ? onRedis : onPostgres)(options.delayMs, async (pid, address) => {
    const processes = [];
    const start = async (role, ownSlots) => {
      const started = startProcess(role === 'worker' ? options.flags : []);
      processes.push(started);
      await started.call('start', { ...options, ...address, role, ownSlots });
      return started;
    };
    try {
      const workers = [];
      for (let index = 0; index < options.workers; index += 1)
        workers.push(await start('worker', Math.floor((SLOTS + index) / options.workers)));
      return await drain(await start('producer'), workers, pid, options);
    } finally {
      await Promise.all(processes.map(({ kill }) => kill()));
    }
  });
}

function startProcess(flags = []) {
  const execArgv = ['--expose-gc', ...flags];
  const child = fork(new URL('process.mjs', import.meta.url), { execArgv });
  const ended = new AbortController();
  const exited = once(child, 'exit').then(() => ended.abort(new Error('a process has ended')));
  return {
    async call(call, value) {
      child.send({ call, value });
      const signal = AbortSignal.any([ended.signal, AbortSignal.timeout(LIMIT_MS)]);
      return (await once(child, 'message', { signal }))[0].value;
    },
    kill() {
      child.kill('SIGKILL');
      return exited;
    },
  };
}

async function drain(producer, workers, serverPid, options) {
  const { jobs, isHeld, weighsHeap, workload, hasNeighbours } = options;
  const all = (call) => Promise.all(workers.map((worker) => worker.call(call)));
  const totals = async () => {
    const [own, usages] = [await producer.call('usage'), await all('usage')];
    return {
      at: performance.now(),
      cpuMs: sum(usages.map(({ cpuMs }) => cpuMs)) + cpuMsOf(serverPid),
      workerMs: sum(usages.map(({ cpuMs }) => cpuMs)),
      statements: sum([own, ...usages].map(({ statements }) => statements)),
      rssMiB: Math.max(...usages.map(({ rssMiB }) => rssMiB)),
    };
  };
  await until('balance', 60_000, () => producer.call('isReady'));
  const heapBefore = weighsHeap && sum(await all('liveHeap'));
  const before = await totals();
  await producer.call(hasNeighbours ? 'addBesideBurst' : 'add');
  if (weighsHeap) return { heapKb: (sum(await all('liveHeap')) - heapBefore) / jobs / 1_000 };
  if (isHeld) await all('release');
  await until('end of the jobs', LIMIT_MS, async () => sum(await all('finished')) >= jobs);
  await until('last write', 60_000, () => producer.call('isDrained'));
  const after = await totals();
  const runs = (await all('runs')).flat().sort((a, b) => a[1] - b[1]);
  checkRuns(runs, jobs, workload === 'asks' ? jobs : SLOTS);
  const waits = runs
    .flatMap(([, at, , sentAt]) => (sentAt ? at - sentAt : []))
    .sort((a, b) => a - b);
  return {
    p95WaitMs: waits[Math.floor(0.95 * waits.length)],
    perSecond: (1_000 * jobs) / (after.at - before.at),
    cpuMs: (after.cpuMs - before.cpuMs) / jobs,
    workerMs: (after.workerMs - before.workerMs) / jobs,
    statements: (after.statements - before.statements) / jobs,
    rssMiB: after.rssMiB,
    use: useOf(runs),
  };
}

function checkRuns(runs, jobs, slots) {
  const distinct = new Set(runs.map(([id]) => id)).size;
  if (runs.length !== jobs || distinct !== jobs)
    throw new Error(`${distinct} of ${jobs} jobs ran, in ${runs.length} runs`);
  let ends = [];
  for (const [, startedAt, endedAt] of runs) {
    ends = [...ends.filter((end) => end > startedAt), endedAt];
    if (ends.length > slots) throw new Error(`${ends.length} jobs ran at a time`);
  }
}

/** The share of the slots' time in which a job ran, during the middle three fifths of the jobs. */
function useOf(runs) {
  const [from, to] = [0.2, 0.8].map((share) => runs[Math.floor(runs.length * share)][1]);
  const clamp = (at) => Math.min(Math.max(at, from), to);
  return sum(runs.map(([, start, end]) => clamp(end) - clamp(start))) / (to - from) / SLOTS;
}
