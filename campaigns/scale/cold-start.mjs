// Starts processes together, and measures the time until all are connected. The processes receive
// no commands, because the counters and the IPC channel of other campaigns would add to the time.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../harness/child-process.mjs';
import { timeNow } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';

/**
 * Runs `node program <own number> <port of each>` `size` times. Each process writes `starts` and
 * later `met`, with the times. Returns the time in ms until the last process was connected with
 * all.
 */
export async function coldStart(program, size, secret) {
  const ports = new Set();
  while (ports.size < size) ports.add(await freePort());
  const path = fileURLToPath(new URL(program, import.meta.url));
  const since = timeNow();
  const processes = Array.from({ length: size }, (_, index) =>
    spawn(process.execPath, [path, index, ...ports], {
      env: { ...process.env, CLUSTER_SECRET: secret },
      stdio: ['ignore', 'pipe', 'inherit'],
    }),
  );
  try {
    const told = await Promise.all(processes.map(untilMet));
    const meshedAt = Math.max(...told.map(({ met }) => met));
    const startedAt = Math.max(...told.map(({ starts }) => starts));
    return { sinceSpawnMs: meshedAt - since, sinceStartMs: meshedAt - startedAt };
  } finally {
    for (const each of processes) each.kill('SIGKILL');
  }
}

async function untilMet(process) {
  const told = {};
  for await (const line of createInterface({ input: process.stdout })) {
    const [what, at] = line.split(' ');
    told[what] = Number(at) / 1e6;
    if (what === 'met') return told;
  }
  const [code] = process.exitCode === null ? await once(process, 'exit') : [process.exitCode];
  throw new Error(`a process ended with ${code} before it had met the others`);
}
