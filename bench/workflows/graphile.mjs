// Orders as three chained jobs of Graphile Worker. It stores neither a history nor the result, so
// the caller gets the result in memory.
import pg from 'pg';
import { STEPS, serveOrders, work } from './orders.mjs';

/** Fetches and completes jobs in batches, which is off by default. */
const BATCHING = { localQueue: { size: 200 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };

const callers = new Map();

async function stage({ key, input, done: before }, { addJob }) {
  const done = await work(before);
  if (done < STEPS.length) return void (await addJob('stage', { key, input, done }));
  callers.get(key)(done);
  callers.delete(key);
}

serveOrders(async (_, { postgres, connections, importer }) => {
  const { load } = await import(importer);
  const { Logger, run } = await load('graphile-worker');
  const pgPool = new pg.Pool({ ...postgres, max: connections });
  // Graphile Worker warns of a pool without error listeners.
  pgPool.on('error', console.error).on('connect', (client) => client.on('error', console.error));
  const runner = await run({
    pgPool,
    concurrency: connections,
    preset: { worker: BATCHING },
    taskList: { stage },
    logger: new Logger(() => () => {}),
  });
  return (key, input) =>
    new Promise((resolve, reject) => {
      callers.set(key, resolve);
      runner.addJob('stage', { key, input, done: 0 }).catch(reject);
    });
});
