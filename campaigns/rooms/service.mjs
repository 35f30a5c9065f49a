// The processes of a campaign. This process is their seed and their caller, and serves nothing.
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../dist/index.js';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';

const PROGRAM = new URL('node.mjs', import.meta.url);
/** How long a deploy waits after a start. */
const READY_MS = 500;
const PATIENCE_MS = 15_000;

/** `work` gets `start(name)`, and `nodes`, which also keeps the processes that have ended. */
export async function withService(role, work) {
  await Cluster.start({ nodeName: 'caller', host: '127.0.0.1', port: await freePort() });
  const nodes = [];
  await withProcesses((boot) => {
    const start = async (name) => {
      const node = boot(name, PROGRAM);
      nodes.push(node);
      await node.start({ port: await freePort(), seeds: [Cluster.getLocalNodeId()] }, role);
      await pause(READY_MS);
      return node;
    };
    return work({ nodes, start });
  }).finally(() => Cluster.stop());
}

/** Resolves to whether the condition was reached in time. */
export async function reaches(isReached) {
  const deadline = timeNow() + PATIENCE_MS;
  while (!isReached() && timeNow() < deadline) await pause(50);
  return isReached();
}
