import { StoreSetupError } from '../../../errors/stores.ts';
import type { Connection } from './connection.ts';

/** The highest format number in `chartmesh_format` that this release supports. */
const FORMAT = 2;

/**
 * Creates the tables, or upgrades them from format 1. Call it inside a transaction.
 *
 * @throws StoreSetupError
 */
export function createTables(connection: Connection): void {
  const has = (name: string) => hasTable(connection, name);
  if (!has('chartmesh_format')) connection.exec(FORMAT_1);
  const [latest] = connection.all<{ format: number }>(
    'select max(format) as format from chartmesh_format',
  );
  if (latest !== undefined && latest.format > FORMAT) {
    const problem = `its tables have format ${latest.format}, and this release knows format ${FORMAT}`;
    throw new StoreSetupError('sqlite', 'format', problem, 'Upgrade chartmesh on this node.');
  }
  if (!has('chartmesh_store')) connection.exec(FORMAT_2);
  if (!has('chartmesh_node')) connection.exec(NODES);
  connection.exec('insert or ignore into chartmesh_store default values');
}

export function hasTable(connection: Connection, name: string): boolean {
  const named = 'select 1 from sqlite_schema where name = :name';
  return connection.all(named, { name }).length > 0;
}

/**
 * The tables of storage format 1; `postgres/schema.ts` documents the columns. Tables with a `body`
 * column are ordinary rowid tables, because `without rowid` is slow for large rows.
 *
 * Earlier releases created the index `chartmesh_entity_due` without the column `key`. In their
 * files, SQLite must sort the rows when it pages through due entities.
 */
const FORMAT_1 = `
create table if not exists chartmesh_life (
  cluster text not null, life integer not null, name text not null, beat integer not null default 0,
  gone integer not null default 0, serves text not null, primary key (cluster, life)
) without rowid;
create table if not exists chartmesh_shard (
  cluster text not null, kind text not null, shard integer not null, life integer,
  epoch integer not null default 0, primary key (cluster, kind, shard)
) without rowid;
create table if not exists chartmesh_entity (
  cluster text not null, kind text not null, key text not null, shard integer not null,
  state text not null, since integer not null, due integer, halted text, version integer not null,
  tag integer not null, body blob, primary key (cluster, kind, key)
);
create index if not exists chartmesh_entity_due
  on chartmesh_entity (cluster, kind, shard, due, key) where due is not null;
create index if not exists chartmesh_entity_forgotten
  on chartmesh_entity (cluster, since) where body is null;
create index if not exists chartmesh_entity_state
  on chartmesh_entity (cluster, kind, state, since, key);
create index if not exists chartmesh_entity_halted
  on chartmesh_entity (cluster, kind, since, key) where halted is not null;
create table if not exists chartmesh_once (
  cluster text not null, kind text not null, key text not null, id text not null,
  print text not null, until integer not null, answer blob not null,
  primary key (cluster, kind, key, id)
);
create index if not exists chartmesh_once_until on chartmesh_once (cluster, until);
create table if not exists chartmesh_format (format integer primary key);
insert or ignore into chartmesh_format (format) values (1);
`;

/**
 * The upgrade to storage format 2. It rewrites no row and indexes no existing table, so it takes a
 * few ms for a file of any size. The number in `chartmesh_format` deliberately stays 1, because
 * nodes of format 1 would refuse to start on a higher number. An upgraded file is recognised by the
 * table `chartmesh_store` instead.
 */
const FORMAT_2 = `
create table chartmesh_store (
  one integer primary key check (one = 1),
  id text not null default (lower(hex(randomblob(16)))),
  -- Counts the writing transactions, so that a node notices when some of them are gone.
  commits integer not null default 0
);
create table chartmesh_inbox (
  -- The order of the messages. Without autoincrement the id of a deleted row would come again.
  id integer primary key autoincrement,
  cluster text not null, kind text not null,
  key text not null check (typeof(key) = 'text' and instr(cast(key as blob), x'00') = 0
    and length(cast(key as blob)) between 1 and 1024),
  -- Only the poll looks at shard and parked. -1: the writer did not know the shard.
  shard integer not null default -1 check (typeof(shard) = 'integer' and shard >= -1),
  parked integer not null default 0 check (parked in (0, 1)),
  at integer not null default (cast((julianday('now') - 2440587.5) * 86400000 as integer)),
  once text check (once is null or typeof(once) = 'text' and instr(cast(once as blob), x'00') = 0
    and length(cast(once as blob)) <= 1025),
  -- A node writes body, and plain SQL writes event.
  event text check (event is null or typeof(event) = 'text'),
  body blob check (body is null or typeof(body) = 'blob'),
  check (body is not null or json_type(event, '$.type') is 'text')
);
create index chartmesh_inbox_key on chartmesh_inbox (cluster, kind, key, id);
create index chartmesh_inbox_poll on chartmesh_inbox (cluster, kind, parked, shard, key);
create table chartmesh_dead (
  cluster text not null, kind text not null, key text not null, born integer not null,
  id integer not null, at integer not null, reason text not null, error text not null,
  event text, body blob, primary key (cluster, kind, key, born, id)
);
create index chartmesh_dead_at on chartmesh_dead (cluster, kind, at, id);
create index chartmesh_dead_old on chartmesh_dead (cluster, at);
create table chartmesh_history (
  cluster text not null, kind text not null, key text not null, born integer not null,
  revision integer not null, at integer not null, body blob not null,
  primary key (cluster, kind, key, born, revision)
);
create index chartmesh_history_at on chartmesh_history (cluster, kind, at);
create table chartmesh_field (
  cluster text not null, kind text not null, field text not null, value text not null,
  key text not null, primary key (cluster, kind, field, value, key)
) without rowid;
create table chartmesh_erase (
  cluster text not null, kind text not null, key text not null, born integer not null,
  primary key (cluster, kind, key, born)
) without rowid;
-- Tracks the messages that are forwarded in batches to another store. In the sending store, source
-- is '', and cargo holds the batch in flight. In the receiving store, source identifies the sending
-- store, and batch is the last batch number received from it.
create table chartmesh_relay (
  cluster text not null, kind text not null, source text not null, batch integer not null,
  cargo text, primary key (cluster, kind, source)
);
-- Keeps nodes of storage format 1 from taking a shard that a format 2 node has owned. A format 2
-- node sets marked to the new epoch when it takes a shard. A format 1 node raises only the epoch,
-- so the trigger skips its update of a marked shard.
alter table chartmesh_shard add column marked integer;
create trigger chartmesh_format_2 before update on chartmesh_shard
  when old.marked is not null and new.marked is not new.epoch
  begin select raise(ignore); end;
alter table chartmesh_entity add column born integer;
alter table chartmesh_entity add column revision integer;
alter table chartmesh_entity add column status text;
alter table chartmesh_entity add column fields text;
alter table chartmesh_entity add column feeds text;
alter table chartmesh_entity add column attempts integer not null default 0;
alter table chartmesh_once add column born integer;
`;

/** The table for node discovery through the store. It belongs to storage format 2. */
const NODES = `
create table chartmesh_node (
  cluster text not null, uid text not null, id text not null, since integer not null,
  founded integer not null, links integer not null, yields integer not null, seen integer not null,
  primary key (cluster, uid)
) without rowid;
`;
