/**
 * Runs `elkjs` in a worker thread. A large chart takes seconds, and blocking a node's event loop
 * for that long would cost it its leases.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { MissingPackageError } from '../../errors/sharding.ts';
import type { Elk } from './layout.ts';

/**
 * The time limit for a layout, which is shorter than the timeout of the browser's request. A chart
 * of 50 states takes a few seconds.
 */
const TIMEOUT_MS = 90_000;

/**
 * The code of the worker thread. It is a string, so that the handler needs no separate file. A
 * failed layout ends the thread.
 */
const PROGRAM = `
const { parentPort, workerData } = require('node:worker_threads');
const elk = new (require(workerData))();
parentPort.on('message', async (graph) => {
  parentPort.postMessage(JSON.stringify(await elk.layout(JSON.parse(graph))));
});`;

/**
 * Starts a thread for the duration of `work`, which lays out one graph at a time. After the
 * timeout, a layout rejects with an `AbortError`.
 */
export async function withElk<T>(work: (elk: Elk) => Promise<T>): Promise<T> {
  const worker = new Worker(PROGRAM, { eval: true, workerData: elkPath(), execArgv: [] });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  // `once` below reports an error. One that comes after the timeout must not end the process.
  worker.on('error', () => {});
  try {
    return await work({
      layout: async (graph) => {
        worker.postMessage(JSON.stringify(graph));
        const [placed] = await once(worker, 'message', { signal });
        return JSON.parse(placed);
      },
    });
  } finally {
    await worker.terminate();
  }
}

/** A bundler may have moved this code, so the working directory is searched too. */
function elkPath(): string {
  let cause: unknown;
  for (const from of [import.meta.url, join(process.cwd(), 'package.json')]) {
    try {
      return createRequire(from).resolve('elkjs/lib/elk.bundled.js');
    } catch (error) {
      cause = error;
    }
  }
  throw new MissingPackageError('elkjs', { cause });
}
