// One worker of the campaign in workers.mjs, with the default lease. It appends the start and the
// end of each call to a file, synchronously, so that neither a kill nor a block hides a call.
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import pg from 'pg';
import { runCommands } from '../../harness/run-commands.mjs';

/** `build` is the folder of today's build, or that of a release. */
async function start(config, { postgres, file, limits, build }) {
  const load = (name) => import(pathToFileURL(`${build}/dist/${name}.js`));
  const { Cluster } = await load('index');
  const { defineKind, entities, postgresStore } = await load('durable/index');
  const { limit, sequence } = await load('machine');
  const kindOf = (name, limitName, options) => {
    const call = async ({ input: { key, callMs, blockMs = 0 } }) => {
      const fields = { node: config.nodeName, kind: name, limit: limitName, key };
      const note = (type) => appendFileSync(file, `${JSON.stringify({ type, ...fields })}\n`);
      note('start');
      await sleep(callMs);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
      note('end');
    };
    const rules = { limit: limit(limitName, limits[limitName]), ...options };
    return defineKind({ name, machine: sequence().step('call', call, rules).done() });
  };
  const kinds = [
    kindOf('pages', 'browsers'),
    kindOf('sheets', 'browsers'),
    kindOf('payouts', 'bank', { atMostOnce: true }),
  ];
  await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  await Promise.all(kinds.map((kind) => entities(Cluster, kind).started));
  return Cluster.getLocalNodeId();
}

runCommands({ start });
