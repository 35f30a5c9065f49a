/** The programs of docs/cluster/streams.md as real processes of one cluster. */
import { expect } from 'vitest';
import { everyBlockOf, filesOf } from '../../harness/manual/blocks.ts';
import { runFiles } from '../manual/pages/run-program.ts';
import { replaced, sourceOf } from '../manual/programs/load-source.ts';
import { freePort } from './free-port.ts';
import { LocalNode } from './local-node.ts';

const clusterSecret = 'the secret of the programs in the guide to streams';

const GUIDE = filesOf(everyBlockOf('docs/cluster/streams.md', 'ts'));

/** The guide's gateway with one more route. */
export function gatewayWith(route: string): Record<string, string> {
  const last = '  throw new ServiceError(404';
  return { 'gateway.ts': replaced(GUIDE['gateway.ts'] ?? '', last, `${route}\n${last}`) };
}

/** Starts a node in this process, which is the seed of all programs. `files` replace the guide's. */
export async function startGuide(files: Record<string, string> = {}, leaveTimeoutMs = 600_000) {
  const seed = await LocalNode.start({ nodeName: 'test', clusterSecret, leaveTimeoutMs });
  const node = replaced(
    sourceOf('examples/services/node.ts'),
    'seeds: SEEDS,',
    `$& leaveTimeoutMs: ${leaveTimeoutMs},`,
  );
  const run = async (main: string, env: Record<string, string> = {}) =>
    runFiles({ ...GUIDE, 'node.ts': node, ...files }, main, {
      env: {
        ...process.env,
        ...{ NODE_PORT: `${await freePort()}`, SEEDS: seed.id, CHARTMESH_SECRET: clusterSecret },
        ...env,
      },
    });
  const start = async (main: string, env?: Record<string, string>) => {
    const program = await run(main, env);
    await program.until(/ready/);
    return program;
  };
  const startGateway = async (readiness = 200) => {
    const port = await freePort();
    const program = await start('gateway.ts', { HTTP_PORT: `${port}` });
    const url = `http://127.0.0.1:${port}`;
    const readyStatus = async () => (await fetch(`${url}/readyz`)).status;
    await expect.poll(readyStatus).toBe(readiness);
    return { program, url, readyStatus };
  };
  return { cluster: seed.cluster, run, start, startGateway };
}

/** The text of server-sent events with these items and this last event. */
export function eventsOf(items: readonly string[], last: 'end' | 'failed'): string {
  const data = last === 'end' ? ' [DONE]' : '';
  return `${items.map((item) => `data: "${item}"\n\n`).join('')}event: ${last}\ndata:${data}\n\n`;
}

export function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}
