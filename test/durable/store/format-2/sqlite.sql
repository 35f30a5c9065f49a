CREATE TABLE chartmesh_life (
  cluster text not null, life integer not null, name text not null, beat integer not null default 0,
  gone integer not null default 0, serves text not null, primary key (cluster, life)
) without rowid;
CREATE TABLE chartmesh_shard (
  cluster text not null, kind text not null, shard integer not null, life integer,
  epoch integer not null default 0, marked integer, primary key (cluster, kind, shard)
) without rowid;
CREATE TABLE chartmesh_entity (
  cluster text not null, kind text not null, key text not null, shard integer not null,
  state text not null, since integer not null, due integer, halted text, version integer not null,
  tag integer not null, body blob, born integer, revision integer, status text, fields text, feeds text, attempts integer not null default 0, primary key (cluster, kind, key)
);
CREATE INDEX chartmesh_entity_due
  on chartmesh_entity (cluster, kind, shard, due, key) where due is not null;
CREATE INDEX chartmesh_entity_forgotten
  on chartmesh_entity (cluster, since) where body is null;
CREATE INDEX chartmesh_entity_state
  on chartmesh_entity (cluster, kind, state, since, key);
CREATE INDEX chartmesh_entity_halted
  on chartmesh_entity (cluster, kind, since, key) where halted is not null;
CREATE TABLE chartmesh_once (
  cluster text not null, kind text not null, key text not null, id text not null,
  print text not null, until integer not null, answer blob not null, born integer,
  primary key (cluster, kind, key, id)
);
CREATE INDEX chartmesh_once_until on chartmesh_once (cluster, until);
CREATE TABLE chartmesh_format (format integer primary key);
CREATE TABLE chartmesh_store (
  one integer primary key check (one = 1),
  id text not null default (lower(hex(randomblob(16)))),
  -- Counts the writing transactions, so that a node notices when some of them are gone.
  commits integer not null default 0
);
CREATE TABLE chartmesh_inbox (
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
CREATE INDEX chartmesh_inbox_key on chartmesh_inbox (cluster, kind, key, id);
CREATE INDEX chartmesh_inbox_poll on chartmesh_inbox (cluster, kind, parked, shard, key);
CREATE TABLE chartmesh_dead (
  cluster text not null, kind text not null, key text not null, born integer not null,
  id integer not null, at integer not null, reason text not null, error text not null,
  event text, body blob, primary key (cluster, kind, key, born, id)
);
CREATE INDEX chartmesh_dead_at on chartmesh_dead (cluster, kind, at, id);
CREATE INDEX chartmesh_dead_old on chartmesh_dead (cluster, at);
CREATE TABLE chartmesh_history (
  cluster text not null, kind text not null, key text not null, born integer not null,
  revision integer not null, at integer not null, body blob not null,
  primary key (cluster, kind, key, born, revision)
);
CREATE INDEX chartmesh_history_at on chartmesh_history (cluster, kind, at);
CREATE TABLE chartmesh_field (
  cluster text not null, kind text not null, field text not null, value text not null,
  key text not null, primary key (cluster, kind, field, value, key)
) without rowid;
CREATE TABLE chartmesh_erase (
  cluster text not null, kind text not null, key text not null, born integer not null,
  primary key (cluster, kind, key, born)
) without rowid;
CREATE TABLE chartmesh_relay (
  cluster text not null, kind text not null, source text not null, batch integer not null,
  cargo text, primary key (cluster, kind, source)
);
CREATE TRIGGER chartmesh_format_2 before update on chartmesh_shard
  when old.marked is not null and new.marked is not new.epoch
  begin select raise(ignore); end;
CREATE TABLE chartmesh_node (
  cluster text not null, uid text not null, id text not null, since integer not null,
  founded integer not null, links integer not null, yields integer not null, seen integer not null,
  primary key (cluster, uid)
) without rowid;

insert into chartmesh_format (format) values (1);
insert into chartmesh_store (id, commits) values ('00112233445566778899aabbccddeeff', 40);
insert into chartmesh_life (cluster, life, name, beat, gone, serves) values
  ('shop', 9007199254740991, 'a@127.0.0.1:4369', 12, 0, '[{"kind":"orders","version":3}]');
insert into chartmesh_shard (cluster, kind, shard, life, epoch, marked) values
  ('shop', 'orders', 0, 9007199254740991, 7, 7);
insert into chartmesh_entity
  (cluster, kind, key, shard, state, since, version, tag, body, born, revision, status, attempts)
values ('shop', 'orders', 'o-17', 0, 'open', 1767225600000, 3, 42, x'0102ff', 77, 5, 'active', 1);
insert into chartmesh_inbox (id, cluster, kind, key, shard, at, once, event) values
  (3, 'shop', 'orders', 'o-17', -1, 1767225600000, 'message 1', '{"type":"pay"}');
update sqlite_sequence set seq = 9 where name = 'chartmesh_inbox';
insert into chartmesh_dead (cluster, kind, key, born, id, at, reason, error, body) values
  ('shop', 'orders', 'o-17', 77, 9, 1767225600000, 'threw', 'no stock', x'03');
insert into chartmesh_relay (cluster, kind, source, batch, cargo) values
  ('shop', 'invoices', '', 12, '[{"shard":4,"key":"i-1","once":null,"body":"AQI=","event":null}]');
