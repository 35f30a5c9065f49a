// One worker of the campaign in workers.mjs, with the default lease. It appends the start and the
// end of each call to a file, synchronously, so that neither a kill nor a block hides a call.
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { limit, sequence } from '../../dist/machine.js';
import { runCommands } from '../support/run-commands.mjs';

async function start(config, { postgres, file, limits }) {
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
