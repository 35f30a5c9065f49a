/**
 * The setup script for the option `links`, with which nodes connect through PostgreSQL instead of
 * TCP. `sql/postgres-links.sql` is a copy; a test keeps the two equal.
 */
export const LINKS_SCHEMA = `\
-- The table for links through the store (the option \`links\`). A node with that option runs this
-- file itself, if its role has the rights. Otherwise run it after postgres.sql, as the owner of the
-- tables. It is one statement, and a second run does nothing. If it fails with a lock timeout, run
-- it again. The new table gets the schema, owner and privileges of chartmesh_entity.
do $chartmesh$
declare
  old_path    constant text := current_setting('search_path');
  old_timeout constant text := current_setting('lock_timeout');
  entity      record;
  granted     record;
begin
  -- This lock makes nodes that start at the same moment take turns. postgres.sql takes the same
  -- lock.
  set local lock_timeout = '3s';
  perform pg_advisory_xact_lock(7163371535211130213);
  select * into entity from pg_class where oid = 'chartmesh_entity'::regclass;
  perform set_config('search_path', entity.relnamespace::regnamespace::text, true);

  if not exists (
    select from pg_class where relnamespace = entity.relnamespace and relname = 'chartmesh_packet'
  ) then
    -- Encrypted packets that wait for the process whose uid is \`box\`. The table is unlogged, so a
    -- server crash empties it.
    create unlogged table chartmesh_packet (
      box  text collate "C" not null,
      at   bigint not null,
      body bytea not null
    ) with (
      -- Most rows of a queue are dead, so vacuum it often. Truncating its file would lock it.
      autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000,
      vacuum_index_cleanup = on, vacuum_truncate = off
    );
    -- Encrypted bytes cannot be compressed.
    alter table chartmesh_packet alter body set storage external;
    create index chartmesh_packet_box on chartmesh_packet (box, at);

    for granted in
      select * from aclexplode(coalesce(entity.relacl, acldefault('r', entity.relowner)))
    loop
      execute format('grant %s on chartmesh_packet to %s', granted.privilege_type,
        case granted.grantee when 0 then 'public' else granted.grantee::regrole::text end);
    end loop;
    if entity.relrowsecurity then
      alter table chartmesh_packet enable row level security;
    end if;
    if has_schema_privilege(entity.relowner, entity.relnamespace, 'create') then
      execute format('alter table chartmesh_packet owner to %s', entity.relowner::regrole);
    end if;
  end if;

  perform set_config('search_path', old_path, true), set_config('lock_timeout', old_timeout, true);
end
$chartmesh$;
`;
