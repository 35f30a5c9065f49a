/** The highest format number in `chartmesh_format` that this release supports. */
export const POSTGRES_FORMAT = 2;

/** The setup script. `sql/postgres.sql` is a copy for operators; a test keeps the two equal. */
export const POSTGRES_SCHEMA = `\
-- The tables of chartmesh/durable. A node runs this file by itself when its role may. Otherwise run
-- it as the owner of the tables: it creates them in the first schema of the \`search_path\`, or
-- upgrades those of format 1, also under load. It is one statement, does nothing the second time,
-- and has to be repeated when it ends with a lock timeout.
--
-- The role of the nodes needs the rights to select, insert, update and delete. In an upgrade the new
-- tables get the owner and the rights of chartmesh_entity. Times are milliseconds since 1970.
do $chartmesh$
declare
  old_path    constant text := current_setting('search_path');
  old_timeout constant text := current_setting('lock_timeout');
  is_upgrade  boolean;
  entity      record;
  added       text;
  granted     record;
begin
  -- Nodes that start at the same moment take turns. The number is arbitrary.
  set local lock_timeout = '3s';
  perform pg_advisory_xact_lock(7163371535211130213);

  select c.* into entity from pg_class c
  where c.relname = 'chartmesh_entity' and pg_table_is_visible(c.oid);
  is_upgrade := found;
  if is_upgrade and exists (
    select from pg_class where relnamespace = entity.relnamespace and relname = 'chartmesh_node'
  ) then
    perform set_config('lock_timeout', old_timeout, true);
    return;
  end if;

  if is_upgrade then
    -- The new tables belong beside the old ones, which need not lie in the first schema.
    perform set_config('search_path', entity.relnamespace::regnamespace::text, true);
  else
    -- The tables of format 1. Format 2 adds columns to them at the end of this file.

    -- One row for each running node; \`beat\` grows every second.
    create table if not exists chartmesh_life (
      cluster text collate "C" not null,
      life    bigint not null,
      name    text not null,
      beat    bigint not null default 0,
      gone    boolean not null default false,
      serves  jsonb not null,
      primary key (cluster, life)
    ) with (fillfactor = 50);

    -- Which node runs the entities of a shard; \`epoch\` counts the owners.
    create table if not exists chartmesh_shard (
      cluster text collate "C" not null,
      kind    text collate "C" not null,
      shard   integer not null,
      life    bigint,
      epoch   bigint not null default 0,
      primary key (cluster, kind, shard)
    ) with (fillfactor = 50);

    -- One row for each entity. For an hour after the entity was forgotten, \`state\` is 'forgotten'
    -- and \`body\` is null.
    create table chartmesh_entity (
      cluster text collate "C" not null,
      kind    text collate "C" not null,
      key     text collate "C" not null,
      shard   integer not null,
      state   text not null,
      since   bigint not null,
      due     bigint,
      halted  text,
      version integer not null,
      tag     bigint not null,
      body    bytea,
      primary key (cluster, kind, key)
    ) with (fillfactor = 85);
    create index chartmesh_entity_due
      on chartmesh_entity (cluster, kind, shard, due) where due is not null;
    -- Not by \`body\`: each write would then have to change all indexes.
    create index chartmesh_entity_forgotten
      on chartmesh_entity (cluster, since) where state = 'forgotten';
    -- For lists and counts.
    create index chartmesh_entity_state on chartmesh_entity (cluster, kind, state, since);
    create index chartmesh_entity_halted
      on chartmesh_entity (cluster, kind, since) where halted is not null;

    -- Answers to events that run once, until an hour after \`until\`.
    create table if not exists chartmesh_once (
      cluster text collate "C" not null,
      kind    text collate "C" not null,
      key     text collate "C" not null,
      id      text collate "C" not null,
      print   text not null,
      until   bigint not null,
      answer  bytea not null,
      primary key (cluster, kind, key, id)
    );
    create index if not exists chartmesh_once_until on chartmesh_once (cluster, until);

    -- The oldest format whose nodes may start on these tables. Format 2 leaves it at 1.
    create table if not exists chartmesh_format (format integer primary key);
    insert into chartmesh_format (format) values (1) on conflict do nothing;
  end if;

  -- Tells stores apart, since two pools may lead to the same tables. The values are the defaults of
  -- their columns, so that a node can put the row back after the table was emptied.
  create table if not exists chartmesh_store (
    one      boolean primary key default true check (one),
    id       text not null,
    upgraded boolean not null
  );
  execute format(
    'alter table chartmesh_store alter id set default %L, alter upgraded set default %L',
    gen_random_uuid(), is_upgrade);
  insert into chartmesh_store default values on conflict do nothing;

  -- The messages that wait for an entity. Only \`id\` is unique: with a further unique index, an open
  -- transaction of the application could hold up the writes of nodes.
  create table if not exists chartmesh_inbox (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    key     text collate "C" not null check (octet_length(key) between 1 and 1024),
    -- The order of the messages. With a larger cache each connection would count for itself.
    id      bigint generated always as identity (cache 1) primary key,
    -- Only the poll looks at \`shard\` and \`parked\`. -1: the writer did not know the shard.
    shard   integer not null default -1 check (shard >= -1),
    parked  boolean not null default false,
    at      bigint not null default floor(extract(epoch from statement_timestamp()) * 1000),
    -- The receiver skips the row when chartmesh_once has this id.
    once    text collate "C" check (octet_length(once) <= 1025),
    -- A node writes \`body\`, and plain SQL writes \`event\`.
    body    bytea,
    event   jsonb,
    bytes   integer not null generated always as (
      coalesce(octet_length(body), 0) + coalesce(octet_length(event::text), 0)) stored,
    check (body is not null or jsonb_typeof(event -> 'type') is not distinct from 'string')
  ) with (
    -- A queue is mostly dead rows. Shortening its file would lock it.
    autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000,
    vacuum_index_cleanup = on, vacuum_truncate = off
  );
  -- Both conditions are always true. A statement names one of them, and so chooses its index.
  create index if not exists chartmesh_inbox_key
    on chartmesh_inbox (cluster, kind, key, id) where key <> '';
  create index if not exists chartmesh_inbox_poll
    on chartmesh_inbox (cluster, kind, parked, shard, key) where shard >= -1;

  -- Refused messages, whole. \`born\` is 0 when there was no entity.
  create table if not exists chartmesh_dead (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    key     text collate "C" not null,
    born    bigint not null,
    id      bigint not null,
    at      bigint not null,
    reason  text not null,
    error   text not null,
    body    bytea,
    event   jsonb,
    primary key (cluster, kind, key, born, id)
  );
  create index if not exists chartmesh_dead_at on chartmesh_dead (cluster, kind, at, id);

  -- One row for each step of an entity whose kind keeps a history.
  create table if not exists chartmesh_history (
    cluster  text collate "C" not null,
    kind     text collate "C" not null,
    key      text collate "C" not null,
    born     bigint not null,
    revision bigint not null,
    at       bigint not null,
    body     bytea not null,
    primary key (cluster, kind, key, born, revision)
  );
  create index if not exists chartmesh_history_at on chartmesh_history (cluster, kind, at);

  -- One row for each indexed field of an entity. The bytes of \`value\` give its order.
  create table if not exists chartmesh_field (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    field   text collate "C" not null,
    value   text collate "C" not null,
    key     text collate "C" not null,
    primary key (cluster, kind, field, value, key)
  );

  -- Forgotten entities with more history, dead letters or answers than one statement erases. The
  -- answers up to the id \`emptied\` are done.
  create table if not exists chartmesh_erase (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    key     text collate "C" not null,
    born    bigint not null,
    emptied text collate "C" not null default '',
    primary key (cluster, kind, key, born)
  );

  -- For a kind in another store. In the sending store \`source\` is '', and \`cargo\` holds the batch
  -- that is on its way. In the receiving store \`source\` is the origin of the batches, and \`batch\` is
  -- the last number that has arrived from there.
  create table if not exists chartmesh_relay (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    source  text collate "C" not null,
    batch   bigint not null default 0,
    cargo   jsonb,
    primary key (cluster, kind, source)
  );

  -- The nodes that find each other through the store: addresses and ranks, and no secret. Each
  -- renews \`seen\` every second. A row proves nothing, since nodes prove themselves to each other.
  create table if not exists chartmesh_node (
    cluster text collate "C" not null,
    uid     text collate "C" not null,
    id      text not null,
    since   bigint not null,
    founded bigint not null,
    links   integer not null,
    yields  boolean not null,
    seen    bigint not null,
    primary key (cluster, uid)
  ) with (fillfactor = 50);

  create or replace function chartmesh_skip() returns trigger language plpgsql
    as 'begin return null; end';

  if is_upgrade then
    foreach added in array array['chartmesh_store', 'chartmesh_inbox', 'chartmesh_dead',
      'chartmesh_history', 'chartmesh_field', 'chartmesh_erase', 'chartmesh_relay',
      'chartmesh_node']
    loop
      if has_schema_privilege(entity.relowner, entity.relnamespace, 'create') then
        execute format('alter table %I owner to %s', added, entity.relowner::regrole);
      end if;
      for granted in
        select * from aclexplode(coalesce(entity.relacl, acldefault('r', entity.relowner)))
      loop
        execute format('grant %s on %I to %s', granted.privilege_type, added,
          case granted.grantee when 0 then 'public' else granted.grantee::regrole::text end);
      end loop;
      -- Whoever has hidden the entities does not want their messages to be seen.
      if entity.relrowsecurity then
        execute format('alter table %I enable row level security', added);
      end if;
    end loop;
  end if;

  -- This lock holds up no node, and is awaited for long enough that autovacuum gives way.
  lock table chartmesh_shard, chartmesh_entity, chartmesh_once in share update exclusive mode;
  -- Nodes do wait behind the locks below, which are taken in the order of their statements. No row
  -- is rewritten, and no index is built.
  set local lock_timeout = '200ms';

  -- A node of format 2 sets \`marked\` to the epoch. A node of format 1 raises the epoch alone, so the
  -- trigger never lets it have such a shard again. A constraint would fail its whole claim, with the
  -- shards of other kinds.
  alter table chartmesh_shard add column if not exists marked bigint;
  create or replace trigger chartmesh_format_2 before update on chartmesh_shard for each row
    when (old.marked is not null and new.marked is distinct from new.epoch)
    execute function chartmesh_skip();

  -- A record of format 1 has the defaults. None of these has an index, so updates stay cheap.
  alter table chartmesh_entity
    add column if not exists born     bigint, -- tells the entity from earlier ones with its key
    add column if not exists revision bigint, -- grows within one \`born\`
    add column if not exists status   text,   -- active, done, halted or unreadable
    add column if not exists fields   jsonb,  -- what chartmesh_field has of this entity
    add column if not exists feeds    text,   -- the feeds that have begun for it
    -- Processes that have begun its unfinished work.
    add column if not exists attempts integer not null default 0;
  alter table chartmesh_once add column if not exists born bigint;

  perform set_config('search_path', old_path, true), set_config('lock_timeout', old_timeout, true);
end
$chartmesh$;
`;
