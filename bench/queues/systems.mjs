// The compared systems. Each has a `worker`, which passes each job to `work`, and a `producer`,
// which adds a batch of jobs and reports whether all are stored as finished. `slots` bounds the
// running jobs of all workers, and `ownSlots` is one worker's share. The other libraries use
// `ownSlots`, so they need not enforce a global limit.
import { createRequire } from 'node:module';
import pg from 'pg';
import { freePort } from '../../harness/free-port.mjs';
import { LOADS } from './loads.mjs';

const clusterSecret = 'the secret of a benchmark on one machine';

/** Opens its connection at the first call, so that it costs nothing while jobs run. */
function hasNoRow(url, text) {
  const pool = new pg.Pool({ connectionString: url, max: 1 });
  return async () => (await pool.query(`${text} limit 1`)).rowCount === 0;
}

async function loadBuild(dist) {
  const files = ['index.js', 'durable/index.js', 'machine.js'];
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(`${dist}${file}`)))));
}

const chartmesh = {
  async worker({ dist, url, slots, workload = 'jobs' }, work) {
    const build = { ...(await loadBuild(dist)), xstate: createRequire(dist)('xstate') };
    const { Cluster, defineKind, entities, limit, postgresStore } = build;
    const options = { limit: limit('jobs', { concurrency: slots }), timeoutMs: 600_000 };
    const machine = LOADS[workload](build, work, options);
    const kind = { name: 'jobs', machine, forgetAfterMs: 86_400_000 };
    if (workload === 'asks') kind.input = () => undefined;
    const address = { host: '127.0.0.1', port: await freePort() };
    await Cluster.start({ ...address, store: postgresStore(url), clusterSecret, logger: false });
    await entities(Cluster, defineKind(kind)).started;
  },
  async producer({ dist, url, workers, isPosted, workload }) {
    const { createGuest, entities, postgresStore } = await loadBuild(dist);
    const guest = await createGuest({ store: postgresStore(url), clusterSecret, logger: false });
    const jobs = entities(guest, { name: 'jobs' });
    await jobs.started;
    const options = isPosted ? { wait: false } : {};
    const add = (job) =>
      workload === 'asks'
        ? jobs.get(`key-${job.id % 1_000}`).ask({ type: 'add', ...job })
        : jobs.create(`job-${job.id}`, job, options);
    const surplus = `select from chartmesh_shard group by life having count(*) > ${Math.ceil(256 / workers)}`;
    return {
      add: (batch) => Promise.all(batch.map(add)),
      isReady: hasNoRow(url, surplus),
      isDrained: hasNoRow(url, `select from chartmesh_entity where state = 'run'`),
    };
  },
};

/** A queue of chartmesh. The items go to `keys` keys in rotation, or have no key if that is 0. */
const queue = {
  async worker({ dist, url, slots, batch }, work) {
    const { Cluster, defineQueue, limit, postgresStore, queue } = await loadBuild(dist);
    const run = batch
      ? async ({ items }) => {
          for (const { input } of items) await work(input);
        }
      : ({ input }) => work(input);
    const options = { limit: limit('jobs', { concurrency: slots }), timeoutMs: 600_000, batch };
    const address = { host: '127.0.0.1', port: await freePort() };
    await Cluster.start({ ...address, store: postgresStore(url), clusterSecret, logger: false });
    await queue(Cluster, defineQueue({ name: 'jobs', run, ...options })).started;
  },
  async producer({ dist, url, keys }) {
    const { createGuest, postgresStore, queue } = await loadBuild(dist);
    const guest = await createGuest({ store: postgresStore(url), clusterSecret, logger: false });
    const items = queue(guest, { name: 'jobs' });
    await items.started;
    const add = (item) => items.add(item, keys ? { key: item.key ?? `key-${item.id % keys}` } : {});
    return {
      add: (batch) => Promise.all(batch.map(add)),
      isDrained: hasNoRow(url, 'select from chartmesh_inbox'),
    };
  },
};

async function bullmqOn({ load, url, socket }) {
  const { createPostgresBackend, Queue, Worker } = await load('bullmq');
  const connection = url ? { connectionString: url, migrate: true } : { path: socket };
  return { Queue, Worker, connection, backend: url && createPostgresBackend };
}

const bullmq = {
  async worker(options, work) {
    const { Worker, connection, backend } = await bullmqOn(options);
    const settings = { connection, concurrency: options.ownSlots };
    await new Worker('jobs', ({ data }) => work(data), settings, backend).waitUntilReady();
  },
  async producer(options) {
    const { Queue, connection, backend } = await bullmqOn(options);
    const queue = new Queue('jobs', { connection }, backend);
    return {
      add: (batch) => queue.addBulk(batch.map((data) => ({ name: 'job', data }))),
      isDrained: async () => (await queue.getActiveCount()) === 0,
    };
  },
};

async function startBoss({ load, url }) {
  const { PgBoss } = await load('pg-boss');
  const boss = await new PgBoss(url).on('error', console.error).start();
  await boss.createQueue('jobs');
  return boss;
}

const pgBoss = {
  /** pg-boss fetches and completes whole batches, so a crash repeats a batch. */
  async worker(options, work) {
    const boss = await startBoss(options);
    const batchSize = options.jobMs > 0 ? 100 : 500;
    const polling = { batchSize, pollingIntervalSeconds: 0.5, burstWhenBatchFull: true };
    await boss.work('jobs', polling, async (batch) => {
      const waiting = batch.values();
      const slot = async () => {
        for (const { data } of waiting) await work(data);
      };
      await Promise.all(Array.from({ length: options.ownSlots }, slot));
    });
  },
  async producer(options) {
    const boss = await startBoss(options);
    return {
      add: (batch) =>
        boss.insert(
          'jobs',
          batch.map((data) => ({ data })),
        ),
      isDrained: hasNoRow(
        options.url,
        `select from pgboss.job where name = 'jobs' and state < 'completed'`,
      ),
    };
  },
};

const graphile = {
  /**
   * Turns batching on. It is off by default, but Graphile Worker's page on performance recommends
   * it.
   */
  async worker({ load, url, ownSlots, jobMs }, work) {
    const { Logger, run } = await load('graphile-worker');
    const localQueue = { size: jobMs > 0 ? 50 : 500 };
    await run({
      connectionString: url,
      concurrency: ownSlots,
      maxPoolSize: ownSlots + 1,
      preset: { worker: { localQueue, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
      taskList: { job: work },
      logger: new Logger(() => () => {}),
    });
  },
  async producer({ load, url }) {
    const { makeWorkerUtils } = await load('graphile-worker');
    const utils = await makeWorkerUtils({ connectionString: url });
    return {
      add: (batch) => utils.addJobs(batch.map((payload) => ({ identifier: 'job', payload }))),
      isDrained: hasNoRow(url, 'select from graphile_worker.jobs'),
    };
  },
};

export const SYSTEMS = { chartmesh, queue, bullmq, pgBoss, graphile };
