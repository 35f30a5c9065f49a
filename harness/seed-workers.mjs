// Runs seeds in one process per core, some seeds at a time.
import { fork } from './child-process.mjs';

/**
 * Most garbage of the simulation is young, and a larger young generation copies less. It has its
 * full size from the start, as V8 hardly lets it grow here. Each core has its own process, so the
 * garbage collector's threads of one process would slow down another process. Compiled code stays
 * in memory, because the next seed needs the same code.
 */
export const EXEC_ARGV = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  '--no-flush-bytecode',
];

/**
 * Runs all seeds of a range. Resolves after the last seed, or when `seen` returns false.
 *
 * @param {object} options
 * @param {string} options.file The bundle.
 * @param {number} options.from
 * @param {number} options.to
 * @param {number} options.processes
 * @param {object} options.task Other options for the processes: nodes, shrinkRuns, tail.
 * @param {number} [options.hangMs] A process without a report for this time counts as hanging.
 * @param {string[]} [options.execArgv] Further options of Node.js.
 * @param {(result: object) => boolean} options.seen Called for each seed. False ends the run.
 */
export function runSeeds({
  file,
  from,
  to,
  processes,
  task,
  hangMs = 300_000,
  execArgv = [],
  seen,
}) {
  // Few seeds at a time, so at the end no core waits long for another core.
  const share = Math.max(1, Math.min(4, Math.ceil((to - from + 1) / processes / 4)));
  let next = from;
  let isOver = false;
  const one = () =>
    new Promise((resolve, reject) => {
      const child = fork(file, {
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
        execArgv: [...EXEC_ARGV, ...execArgv],
      });
      let at = next;
      let isEnding = false;
      const end = () => {
        clearTimeout(watchdog);
        isEnding = true;
        child.kill('SIGKILL');
        resolve();
      };
      const hung = () => {
        const breach = { rule: 'S0', atMs: 0, who: 'world', what: `no end after ${hangMs} ms` };
        isOver = !seen({ seed: at, breach, text: breach.what, virtualMs: 0, events: 0 });
        end();
      };
      let watchdog = setTimeout(hung, hangMs);
      const deal = () => {
        if (isOver || next > to) return end();
        at = next;
        next = Math.min(to, next + share - 1) + 1;
        child.send({ from: at, to: next - 1, ...task });
      };
      child.on('message', (message) => {
        clearTimeout(watchdog);
        watchdog = setTimeout(hung, hangMs);
        if (message.isIdle) return deal();
        at = message.seed + 1;
        if (!isOver && !seen(message)) isOver = true;
        if (isOver) end();
      });
      child.on('exit', (code) => {
        if (isEnding) return;
        clearTimeout(watchdog);
        reject(new Error(`a process ended with ${code} at the seed ${at}`));
      });
      deal();
    });
  return Promise.all(Array.from({ length: processes }, one));
}
