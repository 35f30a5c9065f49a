// Plays a range of seeds in worker processes.
import { fileURLToPath } from 'node:url';
import { runSeeds } from '../../harness/seed-workers.mjs';

/** `seen` gets the result of each seed, and returns false to end the run. */
export function playSeeds([from, to], task, seen, processes = 1) {
  return runSeeds({
    file: fileURLToPath(new URL('worker.mjs', import.meta.url)),
    execArgv: ['--expose-gc'],
    from,
    to,
    processes,
    task,
    seen: (result) =>
      seen(
        result.breach
          ? { seed: result.seed, findings: [['the process hangs', result.text]], counts: {} }
          : result,
      ),
  });
}
