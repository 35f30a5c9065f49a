// Profiles a node that serves entities to callers of its own process.
import { once } from 'node:events';
import { fork } from '../../harness/child-process.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { costsIn } from '../support/profile.mjs';

const PROGRAM = new URL('profiled-node.mjs', import.meta.url);

/** `load` is `ask`, `workflow` or `job`. The node runs with the V8 flags in `execArgv`. */
export async function profileEntities(load, ms, execArgv) {
  const server = await PostgresServer.start();
  const node = fork(PROGRAM, [JSON.stringify({ load, ms, postgres: server.options })], {
    execArgv,
    // V8 prints a part of its trace to stdout, even if the trace has a file.
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const ended = new AbortController();
  const exited = once(node, 'exit').then(() => ended.abort(new Error('the node has ended')));
  try {
    const [{ count, perSecond, profile }] = await once(node, 'message', { signal: ended.signal });
    return { perSecond, ...costsIn(profile, count) };
  } finally {
    node.kill('SIGKILL');
    await exited;
    await server.stop();
  }
}
