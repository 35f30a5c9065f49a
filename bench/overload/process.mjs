// One replica of the benchmark of overload, or all callers of one trial.
import { setTimeout as sleep } from 'node:timers/promises';
import { runCommands } from '../../harness/run-commands.mjs';
import { METHODS, UNEQUAL_METHODS } from './methods.mjs';

const SYSTEMS = {
  chartmesh: () => import('./chartmesh.mjs'),
  machines: () => import('./machines.mjs'),
  moleculer: () => import('../peers/moleculer-overload.mjs'),
};

// An overloaded replica warns, which would clutter the tables.
process.removeAllListeners('warning');

let system;
let callers;

runCommands({
  async serve(trial, name, method) {
    system = await SYSTEMS[trial.system]();
    await system.startReplica({ ...trial, name }, METHODS[method] ?? UNEQUAL_METHODS[method]);
  },

  async connect(trial, names, timeoutMs) {
    system = await SYSTEMS[trial.system]();
    callers = await Promise.all(
      names.map((name) => system.startCaller({ ...trial, name }, timeoutMs)),
    );
  },

  longestWait: () => system.longestWait(),

  /** Sends calls at fixed rates, whatever becomes of the earlier ones, and returns their outcomes. */
  async offer(phases) {
    const beganAt = performance.now();
    const now = () => performance.now() - beganAt;
    const calls = [];
    let dueAt = 0;
    for (const { rate, ms } of phases) {
      for (const endAt = dueAt + ms; dueAt < endAt; dueAt += 1_000 / rate) {
        if (dueAt > now()) await sleep(dueAt - now());
        const sentAt = now();
        const ended = (outcome, usedMs) => ({ outcome, usedMs, sentAt, endedAt: now() });
        calls.push(
          callers[calls.length % callers.length]().then(
            (usedMs) => ended('ok', usedMs),
            (error) => ended(system.isRefusal(error) ? 'refused' : 'failed', 0),
          ),
        );
      }
    }
    return await Promise.all(calls);
  },
});
