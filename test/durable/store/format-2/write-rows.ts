/**
 * `npm run stored:sample` writes `rows.json`: entities with open questions, a paused step, a stored
 * answer, a dead letter, and a row of each type in the inbox. Only the first release of a format
 * may write its sample, and later releases must read it. CONTRIBUTING.md names the commit.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { filter, firstValueFrom } from 'rxjs';
import { entities, sqliteStore } from '../../../../src/durable/index.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { createTestCluster } from '../../../../src/testing/index.ts';
import { clerkMachine, orderMachine, rentalKind } from './machines.ts';

const SAMPLE = new URL('rows.json', import.meta.url);
const GUIDE = new URL('../../../../CONTRIBUTING.md', import.meta.url);

/** The columns that both databases have in the same form, by table. */
const COLUMNS = {
  chartmesh_entity:
    'cluster, kind, key, shard, state, since, due, halted, version, tag, born, revision, status, attempts, body',
  chartmesh_once: 'cluster, kind, key, id, print, until, born, answer',
  chartmesh_inbox: 'cluster, kind, key, shard, at, once, event, body',
  chartmesh_dead: 'cluster, kind, key, born, id, at, reason, error, event, body',
};

const folder = mkdtempSync(join(tmpdir(), 'chartmesh-sample-'));
const file = join(folder, 'orders.db');
const store = sqliteStore(file);
const cluster = createTestCluster({ warn: () => {} });
await cluster.start({ nodeName: 'writer', host: '127.0.0.1', port: 0, store });
let invocation: string | undefined;
const machine = orderMachine((key) => {
  invocation = key;
  return new Promise(() => {});
});
const orders = entities(cluster, { name: 'orders', machine, store, handOverMs: 1_000 });
await orders.started;
const database = await openDatabase(file);
const rowsOf = (table: string, columns = '*') =>
  database.prepare(`select ${columns} from ${table} order by rowid`).all({});

async function untilRows(table: string, count: number): Promise<void> {
  for (let tries = 0; rowsOf(table).length !== count; tries += 1) {
    if (tries === 1_000) throw new Error(`${table} does not get ${count} rows`);
    await setTimeout(20);
  }
}

// Nobody serves the clerks yet. This process ends before the open questions get their answers.
const order = orders.get('o-17');
const clerk = entities(cluster, { name: 'clerks' }).get('c-1');
await order.ask({ type: 'place', clerk }, { once: 'place 1' });
const placedAt = systemClock.wallNow();
order.ask({ type: 'wait' }, { once: 'question 1' }).catch(() => {});
order.ask({ type: 'price' }, { once: 'price 1' }).catch(() => {});
await order.ask({ type: 'shout' });
await orders.stop();

// From here on nobody serves the orders, so their rows stay in the inbox.
await entities(cluster, { name: 'clerks', machine: clerkMachine, store }).started;
await untilRows('chartmesh_dead', 1);
clerk.ask({ type: 'weigh', order }, { once: 'weight 1' }).catch(() => {});
await untilRows('chartmesh_inbox', 3);
database.exec(`insert into chartmesh_inbox (cluster, kind, key, once, event)
  values ('default', 'orders', 'o-17', 'note 1', '{"type":"note","text":"from SQL"}')`);

// Nobody serves the garages.
let stepKey: string | undefined;
const rentals = entities(
  cluster,
  rentalKind(async ({ key }) => {
    stepKey = key;
    throw new Error('503');
  }),
);
const rental = await rentals.create('r-1', { car: 'van' });
const isPaused = filter((state: Awaited<ReturnType<typeof rental.snapshot>>) => {
  return state?.steps?.[0]?.status === 'paused' && state.context.nudges === 1;
});
await firstValueFrom(rental.snapshots$.pipe(isPaused));

const asText = ([column, value]: [string, unknown]) => {
  const isBytes = value instanceof Uint8Array || value instanceof ArrayBuffer;
  return [column, isBytes ? Buffer.from(new Uint8Array(value)).toString('base64') : value];
};
const tables = Object.entries(COLUMNS).map(([table, columns]) => [
  table,
  rowsOf(table, columns).map((row) => Object.fromEntries(Object.entries(row ?? {}).map(asText))),
]);
rmSync(folder, { recursive: true });

const run = (...args: readonly string[]) => execFileSync('git', args, { encoding: 'utf8' }).trim();
const commit = run('log', '-1', '--format=%h', '--abbrev=7', '--', 'src');
const sample = { commit, placedAt, invocation, stepKey, tables: Object.fromEntries(tables) };
writeFileSync(SAMPLE, `${JSON.stringify(sample, null, 2)}\n`);
const guide = readFileSync(GUIDE, 'utf8');
writeFileSync(GUIDE, guide.replace(/^(\| 2 +\| )`\w{7,}`/m, `$1\`${commit}\``));
console.log(`${fileURLToPath(SAMPLE)}: written by ${commit}`);
if (run('status', '--porcelain', 'src') !== '') {
  console.log(`src/ differs from ${commit}: commit, then run this again`);
  process.exitCode = 1;
}
process.exit();
