// What the processes of the soak have in common.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapCodeStatistics } from 'node:v8';
import pg from 'pg';
import { postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { toNode } from '../../dist/web/index.js';
import { runCommands } from '../../harness/run-commands.mjs';

/** The soak may share its machine, and a starved process must not count as a crash. */
const LEASE_MS = 30_000;

/** `serve` sets the node up, and resolves to its HTTP handler. `start` resolves to its URL. */
export function runNode(serve, commands = {}) {
  let announcements = 0;
  let interruptions = 0;
  runCommands({
    ...commands,
    async start(config, postgres) {
      const pool = new pg.Pool(postgres);
      const store = postgresStore(pool);
      await Cluster.start({ ...config, store, leaseMs: LEASE_MS, logger: false });
      Cluster.events$.subscribe(({ entity, error }) => {
        if (error?.reason !== 'interrupted') return;
        interruptions += 1;
        console.error(`${entity}: ${error.message}`);
      });
      const topic = Cluster.topic('jobs');
      topic.messages$.subscribe(() => {
        announcements += 1;
      });
      const server = createServer(toNode(await serve({ pool, store })));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return `http://127.0.0.1:${server.address().port}`;
    },
    async sample() {
      // Finalizers run after a collection, and only the next one frees what they release.
      globalThis.gc();
      await sleep(100);
      globalThis.gc();
      const { heapUsed, external } = process.memoryUsage();
      const code = getHeapCodeStatistics();
      // Compiled code is subtracted, because at this low rate V8 still compiles functions after an
      // hour.
      const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
      const handles = process.getActiveResourcesInfo().length;
      return { bytes: heapUsed + external - codeBytes, handles, announcements, interruptions };
    },
  });
}
