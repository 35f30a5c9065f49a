// Measures the memory and the time that one node needs if it starts while all entities have an
// overdue timer, after which each calls a service.
import { withProcesses } from '../../harness/fleet.mjs';

const PROGRAM = new URL('due-node.mjs', import.meta.url);
const CONFIG = { nodeName: 'reminds', host: '127.0.0.1', port: 0 };
/**
 * Entities are created in steps of this size, because each command to a child process has a
 * timeout.
 */
const FILL_STEP = 5_000;
const LIMIT_MS = 240_000;
const LOOK_MS = 250;

export function measureDue({ server, count }) {
  return withProcesses(async (boot) => {
    const before = boot('before', PROGRAM);
    await before.start(CONFIG, { postgres: server.options, isLate: false });
    for (let from = 0; from < count; from += FILL_STEP) {
      await before.ask('fill', from, Math.min(count, from + FILL_STEP));
    }
    await before.leave();

    const after = boot('after', PROGRAM);
    const startedMs = performance.now();
    await after.start(CONFIG, { postgres: server.options, isLate: true });
    for (;;) {
      const { done, ...figures } = await after.ask('figures');
      const ms = performance.now() - startedMs;
      if (done >= count) return { count, seconds: ms / 1_000, ...figures };
      if (ms > LIMIT_MS) throw new Error(`only ${done} of ${count} entities ran in ${LIMIT_MS} ms`);
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  });
}
