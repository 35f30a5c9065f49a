// Services above their capacity, and with one slow or frozen replica, beside Moleculer. The
// part `machines` overloads an actor, a room and entities, with `--release` also on the last release:
//   npm run bench -- overload [--seconds 20] [--timeout 1000] [--only machines] [--release]
import { once } from 'node:events';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { withProcesses } from '../../harness/fleet.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { Packages } from '../../harness/packages.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { onServer } from '../durable/server.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease, TODAYS_DIST } from '../support/release.mjs';
import { CAPACITY, METHODS } from './methods.mjs';

const PARTS = { services: measureServices, machines: measureMachines };

const {
  seconds,
  timeout: timeoutMs,
  only,
  release,
} = readOptions({
  seconds: whole(20, { max: 60 }),
  timeout: whole(1_000, { min: 100, max: 10_000 }),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
  release: flag,
});

const PROGRAM = new URL('process.mjs', import.meta.url);
const PEAK_MS = seconds * 1_000;
const PEAKS = [
  { load: 1.5, callers: 1 },
  { load: 3, callers: 1 },
  { load: 3, callers: 8 },
];
/** The calls that must all succeed, once the time for the recovery from a peak has passed. */
const AFTER_RECOVERY = { rate: CAPACITY / 2, ms: 2_000 };
const WITH_FAULT = { rate: 60, ms: 10_000 };
const FREEZE_AFTER_MS = 1_000;
/** The time for the nodes to find each other, and for the cores to become idle after the starts. */
const SETTLE_MS = 1_500;
/** With more trials at once, the callers alone would use up two cores. */
const TRIALS_AT_ONCE = 8;
const GOALS = {
  services: { usedShare: 0.85, recoveryMs: 1_000 },
  machines: { usedShare: 0.8, recoveryMs: 2_000 },
  failedWithFault: 0.02,
};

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
    for (const { system, options, methods, dist = TODAYS_DIST } of trials) {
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
      const [caller, ...servers] = ['callers', ...replicas].map((name) =>
        spawn(name, PROGRAM, ['env', `BENCH_DIST=${dist}`]),
      );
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
async function runPeak(trials, { load, callers }, goal) {
  const afterPeak = { ...AFTER_RECOVERY, ms: goal.recoveryMs + AFTER_RECOVERY.ms };
  const phases = [{ rate: load * CAPACITY, ms: PEAK_MS }, afterPeak];
  const results = [];
  for (let first = 0; first < trials.length; first += TRIALS_AT_ONCE) {
    results.push(
      ...(await runTogether(trials.slice(first, first + TRIALS_AT_ONCE), callers, phases)),
    );
  }
  return results.map(({ calls, ...trial }) => {
    const inPeak = calls.filter(({ endedAt }) => endedAt < PEAK_MS);
    const usedShare = inPeak.reduce((sum, { usedMs }) => sum + usedMs, 0) / PEAK_MS;
    const later = failedShare(calls.filter(({ sentAt }) => sentAt >= PEAK_MS + goal.recoveryMs));
    const columns = {
      'capacity in successes, %': percent(usedShare),
      refused: countOf(calls, 'refused'),
      'other failures': countOf(calls, 'failed'),
      'failed after the peak, %': percent(later),
    };
    return { ...trial, columns, hasKeptUp: usedShare >= goal.usedShare && later === 0 };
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
    const results = await runPeak(trials, peak, GOALS.services);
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
  const builds = [{ label: 'today' }, ...(release ? ofRelease([{ label: LAST_RELEASE }]) : [])];
  const missed = [];
  for (const peak of PEAKS.filter(({ callers }) => callers === 1)) {
    const results = await onServer((server) => {
      const trials = TARGETS.flatMap((target, row) =>
        builds.map((build, column) => {
          const store = { postgres: server.options, schema: `trial_${row}_${column}` };
          const options = { target, ...(target.includes('entit') ? store : {}) };
          return { ...build, system: 'machines', options, methods: ['synchronous'] };
        }),
      );
      return runPeak(trials, peak, GOALS.machines);
    });
    const rows = results.map(({ label, options: { target }, columns, waitedMs, hasKeptUp }) => {
      if (label === 'today' && !hasKeptUp) missed.push(`${target}, ${titleOf(peak)}`);
      const latest = Number((waitedMs / 1_000).toFixed(1));
      return { asked: target, build: label, ...columns, 'latest start, s': latest };
    });
    console.log(titleOf(peak));
    console.table(rows);
  }
  return missed;
}

const missed = [];
for (const part of only ? [only] : Object.keys(PARTS)) missed.push(...(await PARTS[part]()));
for (const goal of missed) console.log(`missed goal: ${goal}`);
console.log(JSON.stringify({ ...machine(), loadAverage: loadavg()[1] }));
