// A process of the benchmark. It runs one node, or one measurement.
import { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { runCommands } from '../durable/commands.mjs';
import { LocalCluster, load, postgresStore, systemPorts } from '../support/build.mjs';
import { kindsOf, runJob, serve } from './application.mjs';
import { countStoreCalls } from './store-calls.mjs';

const JOB_EVERY_MS = 50;
/**
 * How far the test clock advances at a time. The SQLite store runs one call in each iteration of
 * the event loop, so larger advances would make queued calls time out.
 */
const TICK_MS = 5;
const MAX_START_TICKS = 20_000;
/** How long an idle node is observed. It is long enough to include one poll for due entities. */
const IDLE_MS = 70_000;

const sockets = [];
const jobs = [];
let handles;
let isRunningJobs = false;

runCommands({
  countStoreCalls,
  /** Returns the CPU time of the process so far. */
  async start(config, { postgres, count }) {
    const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
    const stream = () => {
      sockets.push(new Socket());
      return sockets.at(-1);
    };
    await cluster.start({ ...config, store: postgresStore(new pg.Pool({ ...postgres, stream })) });
    handles = await serve(cluster, kindsOf(count));
    return msOf(process.cpuUsage());
  },
  warmUp: () => Promise.all(handles.map((handle) => runJob(handle, 'first'))),
  /** Runs jobs until `stopJobs`, and times each from its planned start. */
  async runJobs() {
    isRunningJobs = true;
    for (let at = performance.now(); isRunningJobs; at += JOB_EVERY_MS) {
      if (at > performance.now()) await sleep(at - performance.now());
      const job = runJob(handles[jobs.length % handles.length], `j${jobs.length}`);
      jobs.push(job.then(() => performance.now() - at));
    }
    return Promise.all(jobs);
  },
  stopJobs() {
    isRunningJobs = false;
  },
  async bytesPerSecond(ms) {
    const received = () => sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
    const before = received();
    await sleep(ms);
    return ((received() - before) * 1_000) / ms;
  },
  async testSetupMs(count) {
    const { testEntities } = await load('testing/index.js');
    const kinds = kindsOf(count);
    const before = process.cpuUsage();
    await testEntities({ kinds, steps: { run: async () => 0 } });
    return msOf(process.cpuUsage(before));
  },
  async longestIdleTurnMs(count) {
    const { createTestCluster, TestClock } = await load('testing/index.js');
    const { sqliteStore } = await load('durable/index.js');
    const { openDatabase } = await load('parts.js');
    const clock = new TestClock();
    const cluster = createTestCluster({ clock });
    const usage = process.threadCpuUsage;
    const longestOf = async (ms) => {
      let longest = 0;
      for (let passed = 0; passed < ms; passed += TICK_MS) {
        const before = usage();
        clock.advance(TICK_MS);
        await nextTurn();
        longest = Math.max(longest, msOf(usage(before)));
      }
      return longest;
    };
    const started = cluster
      .start({ store: sqliteStore(await openDatabase(':memory:')), host: '127.0.0.1', port: 0 })
      .then(() => serve(cluster, kindsOf(count)));
    for (let ticks = 0; !(await Promise.race([started, sleep(1)])); ticks += 1) {
      if (ticks === MAX_START_TICKS) throw new Error('the node on SQLite does not start');
      clock.advance(TICK_MS);
    }
    await longestOf(15_000);
    return longestOf(IDLE_MS);
  },
});

function msOf({ user, system }) {
  return (user + system) / 1_000;
}
