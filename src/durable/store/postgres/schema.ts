/** The highest format number in `chartmesh_format` that this release supports. */
export const POSTGRES_FORMAT = 2;

/** The setup script. `sql/postgres.sql` is a copy for operators; a test keeps the two equal. */
export const POSTGRES_SCHEMA = `\
-- The tables of chartmesh/durable. A node runs this file itself if its role has the privileges.
-- Otherwise run it as the owner of the tables. It creates them in the first schema of the
-- \`search_path\`, or upgrades tables of storage format 1, which is safe while nodes are running.
-- The file is one statement, and a second run does nothing. If it fails with a lock timeout, run it
-- again.
--
-- The nodes' role needs the privileges select, insert, update and delete. In an upgrade, the new
-- tables get the owner and the privileges of chartmesh_entity.
--
-- In all tables, \`kind\` is an entity type, and \`key\` identifies an entity of that type.
-- \`born\` is the entity's generation id, which distinguishes it from earlier, deleted entities
-- with the same key. Times are milliseconds since the Unix epoch.
do $chartmesh$
declare
  old_path    constant text := current_setting('search_path');
  old_timeout constant text := current_setting('lock_timeout');
  is_upgrade  boolean;
  entity      record;
  added       text;
  granted     record;
begin
  -- An advisory lock serializes nodes that start at the same moment. Its key is arbitrary.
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
    -- Create the new tables in the schema of the old ones, which may not be first in the path.
    perform set_config('search_path', entity.relnamespace::regnamespace::text, true);
  else
    -- The tables of storage format 1. The end of this file adds the columns of format 2 to them.

    -- The leases of the nodes. \`life\` is the lease id, and \`name\` the id of the node that holds
    -- it. \`beat\` counts the renewals, normally one per second. \`gone\` is true once the lease
    -- has ended. \`serves\` lists the kinds that the node serves.
    create table if not exists chartmesh_life (
      cluster text collate "C" not null,
      life    bigint not null,
      name    text not null,
      beat    bigint not null default 0,
      gone    boolean not null default false,
      serves  jsonb not null,
      primary key (cluster, life)
    ) with (fillfactor = 50);

    -- The owner of each shard, which runs the shard's entities. \`life\` is the owner's lease id.
    -- \`epoch\` is a fencing token, which increases with each change of owner.
    create table if not exists chartmesh_shard (
      cluster text collate "C" not null,
      kind    text collate "C" not null,
      shard   integer not null,
      life    bigint,
      epoch   bigint not null default 0,
      primary key (cluster, kind, shard)
    ) with (fillfactor = 50);

    -- One row for each entity. \`body\` is its encoded state, and \`due\` the time at which it must
    -- run next. \`tag\` is a compare-and-swap token: each write sets a new one, and succeeds only
    -- if the row still has the one that the writer last saw. A deleted entity remains for an hour
    -- as a tombstone, whose \`state\` is 'forgotten' and whose \`body\` is null.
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
    -- This index finds tombstones. Its condition is not \`body is null\`, because an index that
    -- refers to \`body\` would prevent HOT updates: each write would then change all indexes.
    create index chartmesh_entity_forgotten
      on chartmesh_entity (cluster, since) where state = 'forgotten';
    -- The next two indexes serve the queries that list and count entities.
    create index chartmesh_entity_state on chartmesh_entity (cluster, kind, state, since);
    create index chartmesh_entity_halted
      on chartmesh_entity (cluster, kind, since) where halted is not null;

    -- The stored replies that deduplicate retried events. \`id\` holds the idempotency key, and
    -- \`answer\` the reply. \`print\` is a hash of the event's payload, used to refuse a different
    -- event with the same key. A row expires at \`until\`, and is deleted an hour later.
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

    -- The oldest storage format that a node may have in order to start on these tables. The upgrade
    -- to format 2 leaves it at 1.
    create table if not exists chartmesh_format (format integer primary key);
    insert into chartmesh_format (format) values (1) on conflict do nothing;
  end if;

  -- One row with the store's id, by which nodes detect whether two connection pools lead to the
  -- same tables. The row's values are also saved as column defaults, so that a node can restore the
  -- row after the table was emptied.
  create table if not exists chartmesh_store (
    one      boolean primary key default true check (one),
    id       text not null,
    upgraded boolean not null
  );
  execute format(
    'alter table chartmesh_store alter id set default %L, alter upgraded set default %L',
    gen_random_uuid(), is_upgrade);
  insert into chartmesh_store default values on conflict do nothing;

  -- The messages that wait for an entity. Only \`id\` has a unique index. With a second one, an
  -- open transaction of the application could block the nodes' inserts of the same value.
  create table if not exists chartmesh_inbox (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    key     text collate "C" not null check (octet_length(key) between 1 and 1024),
    -- \`id\` orders the messages. With a larger cache, each connection would reserve its own range
    -- of ids, and a later message could get a lower id.
    id      bigint generated always as identity (cache 1) primary key,
    -- Only the nodes' inbox poll uses \`shard\` and \`parked\`. \`shard\` is -1 if the writer did
    -- not know it. The frequent poll skips parked rows, such as those of a halted entity.
    shard   integer not null default -1 check (shard >= -1),
    parked  boolean not null default false,
    at      bigint not null default floor(extract(epoch from statement_timestamp()) * 1000),
    -- The idempotency key. The receiver skips the message if chartmesh_once has a reply for it.
    once    text collate "C" check (octet_length(once) <= 1025),
    -- A node stores the encoded message in \`body\`. An insert with plain SQL sets \`event\`
    -- instead.
    body    bytea,
    event   jsonb,
    bytes   integer not null generated always as (
      coalesce(octet_length(body), 0) + coalesce(octet_length(event::text), 0)) stored,
    check (body is not null or jsonb_typeof(event -> 'type') is not distinct from 'string')
  ) with (
    -- Most rows of a queue are dead, so vacuum it often. Truncating its file would lock it.
    autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000,
    vacuum_index_cleanup = on, vacuum_truncate = off
  );
  -- The \`where\` conditions of these two indexes are always true. A query includes one of the
  -- conditions, so that the planner can use only that index.
  create index if not exists chartmesh_inbox_key
    on chartmesh_inbox (cluster, kind, key, id) where key <> '';
  create index if not exists chartmesh_inbox_poll
    on chartmesh_inbox (cluster, kind, parked, shard, key) where shard >= -1;

  -- Dead letters: the messages that an entity has refused, with their full content. \`born\` is the
  -- entity's generation id, or 0 if the entity did not exist.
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

  -- One row for each transition of an entity whose kind has the option \`history\`.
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

  -- One row for each indexed field of an entity. \`value\` is encoded so that it sorts bytewise.
  create table if not exists chartmesh_field (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    field   text collate "C" not null,
    value   text collate "C" not null,
    key     text collate "C" not null,
    primary key (cluster, kind, field, value, key)
  );

  -- Cleanup jobs for deleted entities that have more history rows or stored replies than one
  -- statement erases. \`emptied\` is a cursor: the replies in chartmesh_once up to this id have
  -- been erased.
  create table if not exists chartmesh_erase (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    key     text collate "C" not null,
    born    bigint not null,
    emptied text collate "C" not null default '',
    primary key (cluster, kind, key, born)
  );

  -- Tracks the messages that are forwarded in batches to a kind in another store. In the sending
  -- store, \`source\` is '', \`cargo\` holds the messages of the batch in flight, and \`batch\` is
  -- its number. In the receiving store, \`source\` identifies the sending store, and \`batch\` is
  -- the last number received from it, which deduplicates retries.
  create table if not exists chartmesh_relay (
    cluster text collate "C" not null,
    kind    text collate "C" not null,
    source  text collate "C" not null,
    batch   bigint not null default 0,
    cargo   jsonb,
    primary key (cluster, kind, source)
  );

  -- The list through which nodes discover each other. It holds their addresses and the values that
  -- decide which node joins which, but no secret. Each node updates \`seen\` every second. A row
  -- grants no access, because nodes authenticate each other when they connect.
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
      -- If row-level security protects the entities, it must also protect their messages.
      if entity.relrowsecurity then
        execute format('alter table %I enable row level security', added);
      end if;
    end loop;
  end if;

  -- Wait for autovacuum first. This lock blocks no node, and its timeout is long enough for the
  -- server to cancel a conflicting autovacuum.
  lock table chartmesh_shard, chartmesh_entity, chartmesh_once in share update exclusive mode;
  -- The \`alter table\` locks below do block nodes, so their timeout is short. They are taken in
  -- the same order as in the nodes' statements. No row is rewritten, and no index is built.
  set local lock_timeout = '200ms';

  -- Keeps nodes of storage format 1 from taking a shard that a format 2 node has owned. A format 2
  -- node sets \`marked\` to the new epoch when it takes a shard. A format 1 node raises only
  -- \`epoch\`, so the trigger skips its update of a marked shard. A constraint would instead fail
  -- that node's whole statement, which may also claim shards of other kinds.
  alter table chartmesh_shard add column if not exists marked bigint;
  create or replace trigger chartmesh_format_2 before update on chartmesh_shard for each row
    when (old.marked is not null and new.marked is distinct from new.epoch)
    execute function chartmesh_skip();

  -- Rows of storage format 1 have the defaults in these columns. None of the columns is indexed, so
  -- updates stay cheap.
  alter table chartmesh_entity
    add column if not exists born     bigint, -- the generation id (see the top of this file)
    add column if not exists revision bigint, -- a counter that grows within one generation
    add column if not exists status   text,   -- active, done, halted or unreadable
    add column if not exists fields   jsonb,  -- the entity's values in chartmesh_field
    add column if not exists feeds    text,   -- the change feeds that receive its transitions
    -- For crash-loop detection: how many processes have started the entity's unfinished work.
    add column if not exists attempts integer not null default 0;
  alter table chartmesh_once add column if not exists born bigint;

  perform set_config('search_path', old_path, true), set_config('lock_timeout', old_timeout, true);
end
$chartmesh$;
`;
