// Clusters of real workers drain backlogs on one PostgreSQL server. Each job must run exactly once.
import { setTimeout as sleep } from 'node:timers/promises';
import { CountingProxy } from '../../harness/counting-proxy.mjs';
import { withProcesses } from '../../harness/fleet.mjs';
import { onServer } from '../durable/server.mjs';
import { cpuMsOf, postmasterOf } from '../support/process-usage.mjs';

const NODE = new URL('node.mjs', import.meta.url);
const CONFIG = {
  host: '127.0.0.1',
  port: 0,
  clusterSecret: 'the secret of a benchmark of workers',
};
const BALANCE_MS = 4_000;
const POLL_MS = 100;
const LIMIT_MS = 300_000;

export const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);

/**
 * Runs a warm-up and `rounds` rounds, in which the variants take turns. Returns the figures of each
 * round by variant. A variant has these fields:
 * - `workers`, and the options of its `kind` for node.mjs.
 * - `kinds`: the number of such kinds, which share the jobs and one limit. Default: 1.
 * - `parts`: the build of a release, from `ofRelease`.
 * - `flags`: options for Node.js.
 * - `isDistant`: a proxy adds a millisecond in each direction.
 */
export function inTurns(variants, { rounds, jobs }) {
  return onServer(async (server) => {
    const proxy = await CountingProxy.start(server);
    return withProcesses(async (boot) => {
      const fleets = [];
      for (const [at, variant] of variants.entries()) {
        const fleet = new Fleet(`c${at}`, variant, boot, server);
        await fleet.grow(variant.workers, (variant.isDistant ? proxy : server).options);
        fleets.push([variant.name, fleet]);
      }
      await sleep(BALANCE_MS);
      const rows = Array.from({ length: 1 + rounds }, () => ({}));
      for (const [round, row] of rows.entries())
        for (const [name, fleet] of fleets.reverse()) row[name] = await fleet.drain(round, jobs);
      return rows.slice(1);
    }).finally(() => proxy.stop());
  });
}

/** Two workers join one that has begun to drain. Returns how many workers have run jobs. */
export function whileJoining(kind, jobs) {
  return onServer((server) =>
    withProcesses(async (boot) => {
      const fleet = new Fleet('joining', { kind }, boot, server);
      await fleet.grow(1, server.options);
      return (await fleet.drain(0, jobs, () => fleet.grow(2, server.options))).workers;
    }),
  );
}

class Fleet {
  #nodes = [];
  #start;
  #serverPid;

  constructor(clusterName, { kind, kinds = 1, parts, flags }, boot, server) {
    const env = ['env'];
    if (parts) env.push(`BENCH_DIST=${new URL('.', parts)}`);
    if (flags) env.push(`NODE_OPTIONS=${process.env.NODE_OPTIONS ?? ''} ${flags}`);
    this.#serverPid = postmasterOf(server);
    this.#start = (postgres) => {
      const nodeName = `${clusterName}-${this.#nodes.length}`;
      const node = boot(nodeName, NODE, env);
      this.#nodes.push(node);
      return node.ask('start', { ...CONFIG, clusterName, nodeName }, postgres, kind, kinds);
    };
  }

  async grow(length, postgres) {
    await Promise.all(Array.from({ length }, () => this.#start(postgres)));
  }

  async drain(round, jobs, meanwhile = () => {}) {
    const [first] = this.#nodes;
    await first.ask('add', round, jobs);
    const before = await this.#usage();
    await first.ask('resume');
    await meanwhile();
    await until(async () => sum(await this.#askAll('called')) >= jobs);
    await until(async () => (await first.ask('active')) === 0);
    const after = await this.#usage();
    const calls = (await this.#askAll('takeCalls')).flat();
    checkOnce(calls, jobs);
    const from = calls.reduce((at, call) => Math.min(at, call.from), Number.POSITIVE_INFINITY);
    const ms = calls.reduce((at, call) => Math.max(at, call.to), 0) - from;
    return {
      jobsPerS: (1_000 * jobs) / ms,
      writesPerS: (1_000 * (after.writes - before.writes)) / ms,
      cpuMs: (after.cpuMs - before.cpuMs) / jobs,
      busySlots: sum(calls.map((call) => call.to - call.from)) / ms,
      peakRssMib: Math.max(...(await this.#askAll('rssMib'))),
      workers: new Set(calls.map(({ node }) => node)).size,
    };
  }

  async #usage() {
    const cpuMs = sum(await this.#askAll('cpuMs')) + cpuMsOf(this.#serverPid);
    return { cpuMs, writes: sum(await this.#askAll('writes')) };
  }

  #askAll(command) {
    return Promise.all(this.#nodes.map((node) => node.ask(command)));
  }
}

function checkOnce(calls, jobs) {
  const seen = new Map();
  for (const call of calls) {
    const earlier = seen.get(call.key);
    if (earlier) throw new Error(`a job ran twice: ${JSON.stringify([earlier, call])}`);
    seen.set(call.key, call);
  }
  if (seen.size !== jobs) throw new Error(`${seen.size} calls for ${jobs} jobs`);
}

async function until(isMet) {
  for (const deadline = performance.now() + LIMIT_MS; !(await isMet()); await sleep(POLL_MS))
    if (performance.now() > deadline) throw new Error(`the jobs have taken over ${LIMIT_MS} ms`);
}
