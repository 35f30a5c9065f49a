// Gives each compared program the same conditions: a new server, whose data is in the system's
// temporary folder, and a network namespace.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withProcesses } from '../../harness/fleet.mjs';
import { measureRates } from '../durable/rates.mjs';
import { CONNECTIONS, installed } from '../durable/rivals.mjs';
import { onServer } from '../durable/server.mjs';
import { canGoOffline, OFFLINE } from '../support/offline.mjs';
import { postmasterOf } from '../support/process-usage.mjs';
import { RIVALS } from './rivals.mjs';

/** Returns chartmesh, and those of the named rivals that this machine can run. */
export function contestants(names, partitions) {
  const before = canGoOffline() ? OFFLINE : [];
  const all = [
    { name: 'chartmesh', file: 'chartmesh.mjs' },
    ...installed('workflows', RIVALS, names),
  ];
  return all.map((program) => ({
    before,
    ...program,
    file: new URL(program.file, import.meta.url),
    options: { ...program.options, connections: CONNECTIONS, partitions },
  }));
}

/**
 * Calls `measure` with the programs, whose options then lead to their servers. No two share a
 * server, so that none is charged for the polls or the autovacuum of another.
 */
export function onOwnServers([program, ...others], measure) {
  if (program === undefined) return measure([]);
  const next = (options, server) =>
    onOwnServers(others, (rest) =>
      measure([{ ...program, server, options: { ...program.options, ...options } }, ...rest]),
    );
  if (program.startsServer) return inFolder((folder) => next({ folder }));
  return onServer((server) =>
    next({ postgres: server.options, serverPid: postmasterOf(server) }, server),
  );
}

async function inFolder(use) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-rival-'));
  try {
    return await use(folder);
  } finally {
    // The server ends a moment after its parent, and may still write.
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/**
 * Measures the rate and the CPU time of workflows. The warm-up is long, because V8 is still
 * compiling after 6,000 workflows.
 */
export function measureWorkflows(programs, options) {
  const more = ['serverCpuUs', 'totalCpuUs'];
  return onOwnServers(programs, (all) =>
    measureRates({ server: all[0].server, programs: all, more, warmUpCount: 10_000, ...options }),
  );
}

/** Runs a program alone in a new process at full rate, and then reads its memory. */
export function measureMemory(program, callers, seconds) {
  return onOwnServers([program], ([{ name, file, before, options }]) =>
    withProcesses(async (boot) => {
      const running = boot(name, file, before);
      await running.start({ nodeName: 'bench' }, options);
      const figures = await running.ask('run', callers, seconds * 1_000);
      return { ...figures, ...(await running.ask('memory')) };
    }),
  );
}
