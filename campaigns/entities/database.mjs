// Three nodes serve entities during a PostgreSQL dump, failover, full disk or restore:
//   node campaigns/entities/database.mjs [--fault dump|failover|full|restore] [--seconds 20]
// With `--links auto`, five nodes share nothing but PostgreSQL. A full disk needs root.
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { chownSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import pg from 'pg';
import { postgresStore } from '../../dist/durable/index.js';
import { systemPorts } from '../../dist/parts.js';
import { timeNow } from '../../harness/fleet.mjs';
import { atLeast, atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { Load } from './load.mjs';
import { createOrder, LINKS, NODES, pause, recordName, withService } from './service.mjs';
import { untilEven } from './shares.mjs';

const SOCKET = '.s.PGSQL.5432';
/** The time within which all keys must answer after a backup was restored. */
const RECOVERY_MS = 30_000;
const BUSY_KEYS = 100;
const LIFE = 1;

const FAULTS = { dump, failover, full, restore };

const { fault, seconds, messages, links } = readOptions({
  fault: text('dump', `one of ${Object.keys(FAULTS)}`, (name) => Object.hasOwn(FAULTS, name)),
  seconds: whole(20, { min: 2 }),
  // The number of messages that are processed while the snapshot of the dump is open.
  messages: whole(100_000),
  links: LINKS,
  record: flag,
});

await withService({ links }, async (service) => {
  const { title, rows, notes = [] } = await FAULTS[fault](service);
  report({ name: recordName(`entities-${fault}`, links), title, seeds: null, rows, notes });
});

async function sql(server, statement) {
  return (await server.tool('psql', ['-Atc', statement])).trim();
}

/** Runs the fault in the midst of a load, whose events must all be answered and kept. */
async function underLoad({ orders, customers }, run) {
  const load = await Load.start(orders, customers);
  await pause(2_000);
  const from = timeNow();
  const own = await run();
  await pause(2_000);
  const longest = unjudged('longest wait of an ask', load.longestWait(from), 'ms');
  const { acknowledged, rows, notes } = await load.finish();
  return {
    rows: [atLeast('events acknowledged', 100, acknowledged), ...rows, ...own, longest],
    notes,
  };
}

/**
 * While a snapshot is open, as during a dump, PostgreSQL cannot remove processed messages from its
 * indexes. To measure the effect, two extra kinds pass messages alternately, and only one of them
 * has many such dead rows.
 */
async function dump(service) {
  const { server } = service;
  const moves = async () =>
    Number(await sql(server, "select sum(epoch) from chartmesh_shard where cluster <> 'busy'"));
  const reader = new pg.Client(server.options);
  await reader.connect();
  await untilEven(reader, service.serving);
  const session = await postgresStore(new pg.Pool(server.options)).open(
    'busy',
    systemPorts().clock,
  );
  await session.join(
    LIFE,
    'busy',
    ['fresh', 'worn'].map((kind) => ({ kind, version: 1 })),
    1,
  );
  await session.claim(LIFE, await session.shards());
  const outcome = await underLoad(service, async () => {
    const movesBefore = await moves();
    await reader.query('begin isolation level repeatable read; table chartmesh_inbox');
    await sql(
      server,
      `insert into chartmesh_inbox (cluster, kind, key, shard, body)
       select 'busy', 'worn', 'k' || n % ${BUSY_KEYS}, 0, convert_to(repeat('x', 300), 'UTF8')
       from generate_series(1, ${messages}) n;
       delete from chartmesh_inbox where cluster = 'busy'`,
    );
    const factors = [];
    const polls = [];
    for (const until = timeNow() + seconds * 1_000; timeNow() < until;) {
      const freshMs = await timeOf(() => passMessages(session, 'fresh'));
      factors.push((await timeOf(() => passMessages(session, 'worn'))) / freshMs);
      const query = { kind: 'worn', isParked: false, shards: [0], after: null, limit: BUSY_KEYS };
      polls.push(await timeOf(() => session.waiting(query).catch(unlessTimeout)));
    }
    await reader.end();
    return [
      exactly('shards that changed their owner', 0, (await moves()) - movesBefore),
      unjudged(`after ${messages} messages, the next are slower by`, medianOf(factors), 'times'),
      unjudged('a search for messages then takes', medianOf(polls), 'ms'),
    ];
  });
  await session.close();
  return { title: 'A snapshot stays open under load', ...outcome };
}

/** Each key takes its message and sends itself the next one. */
function passMessages(session, kind) {
  const body = Buffer.alloc(300);
  const state = { state: 'open', since: 0, version: 1, halted: null, status: 'active' };
  const columns = { ...state, born: 1, revision: 1, attempts: 0 };
  const pass = async (_, index) => {
    const name = { kind, key: `k${index}`, shard: 0, life: LIFE };
    const { tag: was, inbox } = await session.read({ ...name, was: null, inbox: 10 });
    const parts = { sent: [{ ...name, once: null, body }], ran: inbox.map(({ id }) => id) };
    const tag = randomInt(1, 2 ** 48);
    await session.write({ ...name, ...parts, was, tag, body, due: null, columns, once: [] });
  };
  return Promise.all(Array.from({ length: BUSY_KEYS }, pass).map((it) => it.catch(unlessTimeout)));
}

/**
 * Ignores a statement timeout, whose duration is then simply measured, because the times have no
 * goal.
 */
function unlessTimeout(error) {
  if (error.reason !== 'timeout') throw error;
}

async function timeOf(work) {
  const from = timeNow();
  await work();
  return timeNow() - from;
}

function medianOf(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}

async function failover(service) {
  const { server } = service;
  const standby = await server.startStandby();
  try {
    await sql(server, "alter system set synchronous_standby_names = 'standby'");
    await sql(server, 'select pg_reload_conf()');
    const outcome = await underLoad(service, async () => {
      const state = await sql(server, 'select sync_state from pg_stat_replication');
      await server.crash();
      // The socket path is pointed at the standby before the standby is promoted.
      rmSync(`${server.options.host}/${SOCKET}`, { force: true });
      symlinkSync(`${standby.options.host}/${SOCKET}`, `${server.options.host}/${SOCKET}`);
      await pause(2_000);
      await standby.promote();
      await pause(seconds * 500);
      return [exactly('synchronous standbys', 1, Number(state === 'sync'))];
    });
    return { title: 'A synchronous standby takes over under load', ...outcome };
  } finally {
    await standby.stop();
  }
}

async function full(service) {
  const { server, orders } = service;
  const { host } = server.options;
  const disk = `${host}/disk`;
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'none', disk]);
  try {
    chownSync(disk, statSync(host).uid, statSync(host).gid);
    await sql(server, `create tablespace small location '${disk}'`);
    await sql(server, 'alter table all in tablespace pg_default set tablespace small');
    const outcome = await underLoad(service, async () => {
      try {
        writeFileSync(`${disk}/ballast`, Buffer.alloc(64 * 2 ** 20));
      } catch (error) {
        if (error.code !== 'ENOSPC') throw error;
      }
      // More new entities than fit into the free parts of the table.
      const creations = Array.from({ length: 300 }, (_, index) =>
        createOrder(orders, `o${1_000 + index}`, { timeoutMs: 5_000 }),
      );
      const named = (await Promise.allSettled(creations)).filter(({ reason }) =>
        /No space left/.test(reason?.cause?.message),
      );
      rmSync(`${disk}/ballast`);
      await pause(seconds * 500);
      return [atLeast('further asks whose error names the full disk', 1, named.length)];
    });
    return { title: 'The disk is full for a while under load', ...outcome };
  } finally {
    execFileSync('umount', ['--lazy', disk]);
  }
}

async function restore({ server, orders, nodes, start }) {
  const keys = Array.from({ length: 100 }, (_, index) => `o${index}`);
  const askAll = (number) =>
    Promise.allSettled(
      keys.map((key) => orders.get(key).ask({ type: 'add', number }, { timeoutMs: RECOVERY_MS })),
    );
  await Promise.all(keys.map((key) => createOrder(orders, key)));
  await askAll(1);
  await server.tool('pg_dump', ['--format=custom', '--file=backup']);
  // Restarting a node makes the shard owners and epochs in the backup outdated.
  await nodes[NODES[0]].leave();
  await start(NODES[0]);
  await pause(2_000);
  const before = await askAll(2);
  await server.tool('pg_restore', ['--clean', '--single-transaction', '-d', 'postgres', 'backup']);
  const from = timeNow();
  const after = await askAll(2);
  const wrong = [...before, ...after].filter(({ value }) => value !== 2);
  return {
    title: 'A backup is restored under running nodes',
    rows: [
      exactly('keys that do not go on from the backup', 0, wrong.length),
      atMost('until all keys have answered', RECOVERY_MS, timeNow() - from, 'ms'),
    ],
    notes: wrong.slice(0, 3).map(({ reason, value }) => String(reason ?? value)),
  };
}
