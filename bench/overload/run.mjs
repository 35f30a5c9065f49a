// Services above their capacity, and with one slow or frozen replica, beside Moleculer. The
// part `machines` overloads an actor, a room and entities, without and with a service in front:
//   npm run bench -- overload [--seconds 20] [--timeout 1000] [--only machines]
import { once } from 'node:events';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { Packages } from '../../harness/packages.mjs';
import { onServer } from '../durable/server.mjs';
import { machine } from '../support/machine.mjs';
import { CAPACITY, METHODS } from './methods.mjs';

const PARTS = { services: measureServices, machines: measureMachines };

const {
  seconds,
  timeout: timeoutMs,
  only,
} = readOptions({
  seconds: whole(20, { max: 60 }),
  timeout: whole(1_000, { min: 100, max: 10_000 }),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
});

const PROGRAM = new URL('process.mjs', import.meta.url);
const PEAK_MS = seconds * 1_000;
const PEAKS = [
  { load: 1.5, callers: 1 },
  { load: 3, callers: 1 },
  { load: 3, callers: 8 },
];
const AFTER_PEAK = { rate: CAPACITY / 2, ms: 3_000 };
const RECOVERY_MS = 1_000;
const WITH_FAULT = { rate: 60, ms: 10_000 };
const FREEZE_AFTER_MS = 1_000;
/** The time for the nodes to find each other, and for the cores to become idle after the starts. */
const SETTLE_MS = 1_500;
/** With more trials at once, the callers alone would use up two cores. */
const TRIALS_AT_ONCE = 8;
const GOALS = { usedShare: 0.85, failedWithFault: 0.02 };

/** A queue that the replica works through in half of the timeout. Moleculer's default is 100. */
const FITTED_QUEUE = Math.round((CAPACITY * timeoutMs) / 2_000);
const AT_PEAK = [
  { label: 'chartmesh', system: 'chartmesh', options: {} },
  { label: 'moleculer', system: 'moleculer', options: {} },
  ...[100, FITTED_QUEUE].map((maxQueueSize) => ({
    label: `moleculer, bulkhead of ${maxQueueSize}`,
    system: 'moleculer',
    options: { maxQueueSize },
  })),
];
const AT_FAULT = [
  { label: 'chartmesh, leastPending', system: 'chartmesh', options: { by: 'leastPending' } },
  { label: 'chartmesh, roundRobin', system: 'chartmesh', options: { by: 'roundRobin' } },
  { label: 'moleculer', system: 'moleculer', options: {} },
];

const TARGETS = ['actor', 'room', 'one entity', '200 entities'];
/** Where the service in front runs, and how many processes that takes beside the caller's. */
const FRONTS = [
  { label: 'none', front: false, processes: 1 },
  { label: 'same process', front: true, processes: 1 },
  { label: 'another process', front: true, processes: 2 },
];

const percent = (share) => Number((100 * share).toFixed(1));
const countOf = (calls, outcome) => calls.filter((call) => call.outcome === outcome).length;
const failedShare = (calls) => 1 - countOf(calls, 'ok') / calls.length;
const namesOf = (role, length) => Array.from({ length }, (_, index) => `${role}-${index}`);

/** Returns a port for each name. They stay reserved until all have been chosen. */
async function freePorts(names) {
  const servers = names.map(() => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = names.map((name, index) => [name, servers[index].address().port]);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return Object.fromEntries(ports);
}

/**
 * Gives each trial its own processes, and runs all trials at the same time, so that they meet the
 * same noise. Returns each trial with the outcomes of its calls.
 */
function runTogether(trials, callerCount, phases) {
  return withProcesses(async (spawn) => {
    const started = [];
    for (const { system, options, methods } of trials) {
      const [replicas, callers] = [
        namesOf('replica', methods.length),
        namesOf('caller', callerCount),
      ];
      const trial = {
        system,
        options,
        replicas,
        ports: await freePorts([...replicas, ...callers]),
      };
      const [caller, ...servers] = ['callers', ...replicas].map((name) => spawn(name, PROGRAM));
      for (const [index, server] of servers.entries()) {
        await server.ask('serve', trial, server.name, methods[index]);
      }
      const connected = caller.ask('connect', trial, callers, timeoutMs);
      // Its failure is thrown below, once the other trials have started.
      connected.catch(() => {});
      started.push({ caller, connected, first: servers[0], last: servers.at(-1) });
    }
    await Promise.all(started.map(({ connected }) => connected));
    await sleep(SETTLE_MS);
    return await Promise.all(
      started.map(async ({ caller, first, last }, index) => {
        const trial = trials[index];
        if (trial.fault === 'frozen') setTimeout(() => last.kill('SIGSTOP'), FREEZE_AFTER_MS);
        const calls = await caller.ask('offer', phases);
        const waitedMs = trial.system === 'machines' ? await first.ask('longestWait') : null;
        return { ...trial, calls, waitedMs };
      }),
    );
  });
}

/** Runs the trials through a peak of this load. Adds the measured shares to each. */
async function runPeak(trials, { load, callers }, atOnce) {
  const phases = [{ rate: load * CAPACITY, ms: PEAK_MS }, AFTER_PEAK];
  const results = [];
  for (let first = 0; first < trials.length; first += atOnce) {
    results.push(...(await runTogether(trials.slice(first, first + atOnce), callers, phases)));
  }
  return results.map(({ calls, ...trial }) => {
    const inPeak = calls.filter(({ endedAt }) => endedAt < PEAK_MS);
    const usedShare = inPeak.reduce((sum, { usedMs }) => sum + usedMs, 0) / PEAK_MS;
    const later = failedShare(calls.filter(({ sentAt }) => sentAt >= PEAK_MS + RECOVERY_MS));
    const columns = {
      'capacity in successes, %': percent(usedShare),
      refused: countOf(calls, 'refused'),
      'other failures': countOf(calls, 'failed'),
      'failed after the peak, %': percent(later),
    };
    return { ...trial, columns, hasKeptUp: usedShare >= GOALS.usedShare && later === 0 };
  });
}

function titleOf({ load, callers }) {
  return `${percent(load)} % of the capacity for ${seconds} s, callers: ${callers}`;
}

/** Like `measureMachines`, prints its tables and returns the missed goals. */
async function measureServices() {
  const packages = new Packages(fileURLToPath(new URL('../peers/', import.meta.url)));
  const problem = packages.install() ?? packages.problemOf('moleculer');
  if (problem !== null) console.log(`moleculer: skipped: ${problem}`);
  const isPresent = ({ system }) => system === 'chartmesh' || problem === null;

  const missed = [];
  for (const peak of PEAKS) {
    const trials = Object.keys(METHODS).flatMap((method) =>
      AT_PEAK.filter(isPresent).map((contestant) => ({ ...contestant, methods: [method] })),
    );
    const results = await runPeak(trials, peak, TRIALS_AT_ONCE);
    const rows = results.map(({ label, methods, columns, hasKeptUp }) => {
      if (label === 'chartmesh' && !hasKeptUp) missed.push(`${methods[0]}, ${titleOf(peak)}`);
      return { method: methods[0], system: label, ...columns };
    });
    console.log(titleOf(peak));
    console.table(rows);
  }

  const faults = { slow: ['quick', 'quick', 'slow'], frozen: ['quick', 'quick', 'quick'] };
  const rows = [];
  for (const [fault, methods] of Object.entries(faults)) {
    const trials = AT_FAULT.filter(isPresent).map((each) => ({ ...each, fault, methods }));
    for (const { label, options, calls } of await runTogether(trials, 1, [WITH_FAULT])) {
      if (options.by === 'leastPending' && failedShare(calls) >= GOALS.failedWithFault)
        missed.push(`one ${fault} replica`);
      rows.push({ 'one of three': fault, system: label, 'failed, %': percent(failedShare(calls)) });
    }
  }
  console.table(rows);
  return missed;
}

async function measureMachines() {
  const [peak] = PEAKS;
  const results = await onServer((server) => {
    const trials = TARGETS.flatMap((target, row) =>
      FRONTS.map(({ label, front, processes }, column) => {
        const store = { postgres: server.options, schema: `trial_${row}_${column}` };
        const options = { target, front, ...(target.includes('entit') ? store : {}) };
        return {
          label,
          system: 'machines',
          options,
          methods: Array(processes).fill('synchronous'),
        };
      }),
    );
    return runPeak(trials, peak, 2 * FRONTS.length);
  });
  console.log(titleOf(peak));
  console.table(
    results.map(({ label, options, columns, waitedMs }) => ({
      asked: options.target,
      'service in front': label,
      ...columns,
      'latest start, s': Number((waitedMs / 1_000).toFixed(1)),
    })),
  );
  return results
    .filter(({ options, hasKeptUp }) => options.front && !hasKeptUp)
    .map(({ label, options }) => `${options.target} behind a service, ${label}`);
}

const missed = [];
for (const part of only ? [only] : Object.keys(PARTS)) missed.push(...(await PARTS[part]()));
for (const goal of missed) console.log(`missed goal: ${goal}`);
console.log(JSON.stringify({ ...machine(), loadAverage: loadavg()[1] }));
