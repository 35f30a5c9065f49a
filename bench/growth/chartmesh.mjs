// The nodes of chartmesh, spread evenly over a fixed number of processes.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { fork } from '../../harness/child-process.mjs';
import { TODAYS_DIST } from '../support/release.mjs';
import { hostOf, KEY, nameOf, PORT, seedsOf } from './layout.mjs';

/** Two clusters that run at the same time need different ports. */
export async function chartmesh(processes, largestSize, dist = TODAYS_DIST, port = PORT) {
  const maxFiles = Number(/open files\s+(\d+)/.exec(readFileSync('/proc/self/limits', 'utf8'))[1]);
  if (1.1 * Math.ceil(largestSize / processes) * largestSize > maxFiles) {
    throw new Error(`a process may open only ${maxFiles} files, so raise --processes`);
  }
  const workers = await Promise.all(Array.from({ length: processes }, () => startWorker(dist)));
  const callAll = (name, value) => Promise.all(workers.map(({ call }) => call(name, value)));
  const heapBytes = async () => (await callAll('heapBytes')).reduce((sum, bytes) => sum + bytes);
  const emptyBytes = await heapBytes();
  return {
    hasTopic: true,
    pids: () => workers.map(({ child }) => child.pid),
    start(index) {
      const [emptiest] = workers.toSorted((a, b) => a.indexes.size - b.indexes.size);
      emptiest.indexes.add(index);
      return emptiest.call('start', configOf(index, port));
    },
    stop: (index) =>
      workers.find(({ indexes }) => indexes.delete(index)).call('stop', nameOf(index)),
    async startAlone(index) {
      const { call, child } = await startWorker(dist);
      await call('start', configOf(index, port));
      return child;
    },
    async status() {
      const all = await callAll('status');
      return { nodes: all.flatMap(({ nodes }) => nodes), downs: all.flatMap(({ downs }) => downs) };
    },
    /** The returned function resolves to the time when the last node took it off its list. */
    async watchAvailability(index) {
      await callAll('watch', nameOf(index));
      return async () => {
        const times = (await callAll('endWatch')).flat();
        if (times.includes(null)) throw new Error(`${nameOf(index)} is down, but still available`);
        return Math.max(...times);
      };
    },
    heapBytes: async () => (await heapBytes()) - emptyBytes,
    async end() {
      for (const { child } of workers) child.disconnect();
      await Promise.all(workers.map(({ child }) => once(child, 'exit')));
    },
  };
}

function configOf(index, port) {
  return {
    nodeName: nameOf(index),
    host: hostOf(index),
    port,
    seeds: seedsOf(index, port),
    clusterSecret: KEY,
    // The next nodes start only when these have met all others, or their dials would pile up.
    joinTimeoutMs: 60_000,
    logger: false,
  };
}

async function startWorker(dist) {
  const child = fork(new URL('worker.mjs', import.meta.url), [dist], {
    execArgv: [...process.execArgv, '--expose-gc'],
  });
  await once(child, 'message');
  const pending = new Map();
  let calls = 0;
  child.on('message', ([number, value]) => {
    pending.get(number).resolve(value);
    pending.delete(number);
  });
  child.on('exit', () => {
    for (const { reject } of pending.values()) reject(new Error('a process of nodes has ended'));
  });
  const call = (name, value) =>
    new Promise((resolve, reject) => {
      calls += 1;
      pending.set(calls, { resolve, reject });
      child.send([calls, name, value], (error) => error && reject(error));
    });
  return { call, child, indexes: new Set() };
}
