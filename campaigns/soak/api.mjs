// The API process of the soak. It creates and repairs jobs, uses rooms, and serves the console.
import { setTimeout as sleep } from 'node:timers/promises';
import { filter, firstValueFrom, timeout } from 'rxjs';
import { consoleHandler } from '../../dist/console/index.js';
import { entities, limits } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { rooms } from '../../dist/rooms/index.js';
import { PATIENCE_MS } from '../entities/pacing.mjs';
import { JOB_KINDS, scriptOf } from './jobs.mjs';
import { runNode } from './node.mjs';

const kinds = {};
let tables;

function serve({ store }) {
  for (const name of JOB_KINDS) kinds[name] = entities(Cluster, { name }, { store });
  tables = rooms(Cluster, { name: 'tables' });
  return consoleHandler(Cluster, { basePath: '/console', user: () => ({ id: 'ops', may: [] }) });
}

async function askMissing(kind, key) {
  const error = await kind
    .get(key)
    .ask({ type: 'cancel' }, { timeoutMs: PATIENCE_MS })
    .catch((thrown) => thrown);
  if (error?.reason !== 'not_found') throw new Error(`${key} is not missing: ${error}`);
}

runNode(serve, {
  /** Asks for 1,000 keys that do not exist, which stores nothing. */
  async fillCaches(turn) {
    const keys = Array.from({ length: 1_000 }, (_, at) => `x${turn * 1_000 + at}`);
    for (const kind of [kinds.renders, tables])
      await Promise.all(keys.map((key) => askMissing(kind, key)));
  },

  async job(number) {
    const { kind, attempts, cancel, repair } = scriptOf(number);
    const wait = number % 2 === 1;
    const job = await kinds[kind].create(String(number), { number, attempts }, { wait });
    Cluster.topic('jobs').publish(number);
    if (cancel) {
      await sleep((number % 5) * 60);
      await job.post({ type: 'cancel', ...cancel }, { once: `cancel-${number}` });
    }
    if (!repair && number % 3 === 0) await job.result();
  },

  /** A room is finished and replaced, deleted, or left to expire. */
  async room(number) {
    const key = `table-${number}`;
    const room = await tables.create(key);
    const played = room.snapshots$.pipe(
      filter(({ value, context }) => value === 'idle' && context.clicks === 1),
      timeout(PATIENCE_MS),
    );
    await Promise.all([firstValueFrom(played), room.ask({ type: 'click' })]);
    if (number % 3 === 0) await tables.forget(key);
    if (number % 3 !== 1) return;
    await room.ask({ type: 'finish' });
    await tables.create(key, undefined, { ifExists: 'replaceFinished' });
  },

  async repair(turn) {
    Cluster.setMetadata({ turn: String(turn) });
    const { invoices, renders } = kinds;
    for (const { key } of await invoices.list({ status: 'halted' })) {
      if (scriptOf(Number(key)).repair === 'retry') await invoices.retry(key);
      else await invoices.resolve(key, 'call', { error: 'written off' });
    }
    for (const { key } of await renders.list({ in: 'failed', limit: 1_000 })) {
      if (scriptOf(Number(key)).repair === 'retry') await renders.retry(key, { failed: true });
    }
  },

  async remains() {
    const remains = { jobs: 0, permits: 0, rooms: (await tables.list()).length };
    for (const kind of Object.values(kinds)) remains.jobs += await kind.count();
    for (const each of await limits(Cluster).list()) remains.permits += each.running + each.queued;
    return remains;
  },
});
