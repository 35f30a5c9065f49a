/**
 * The setup script for `limit()`. `sql/postgres-limits.sql` is a copy for operators; a test keeps
 * the two equal.
 */
export const LIMIT_SCHEMA = `\
-- The table behind limit() in chartmesh. A node runs this file on first use, if its role has the
-- rights. Otherwise run it as the owner of the tables, after postgres.sql and with the same
-- \`search_path\`. The table gets the schema, owner and privileges of chartmesh_entity. A second
-- run does nothing.
do $chartmesh$
declare
  entity  record;
  added   text;
  granted record;
begin
  -- This lock makes concurrent runs take turns. postgres.sql takes the same lock.
  perform pg_advisory_xact_lock(7163371535211130213);
  select c.* into strict entity from pg_class c where c.oid = 'chartmesh_entity'::regclass;
  if exists (
    select from pg_class where relnamespace = entity.relnamespace and relname = 'chartmesh_limit'
  ) then
    return;
  end if;
  added := format('%s.chartmesh_limit', entity.relnamespace::regnamespace);

  -- One row for each limit. \`body\` is JSON: the permits that each node holds, and the recent
  -- starts of steps.
  execute format('create table %s (
    cluster text collate "C" not null,
    name    text collate "C" not null,
    tag     bigint not null,
    body    bytea not null,
    primary key (cluster, name)
  ) with (fillfactor = 20)', added);

  for granted in
    select * from aclexplode(coalesce(entity.relacl, acldefault('r', entity.relowner)))
  loop
    execute format('grant %s on %s to %s', granted.privilege_type, added,
      case granted.grantee when 0 then 'public' else granted.grantee::regrole::text end);
  end loop;
  if pg_has_role(entity.relowner, 'member')
    and has_schema_privilege(entity.relowner, entity.relnamespace, 'create')
  then
    execute format('alter table %s owner to %s', added, entity.relowner::regrole);
  end if;
end
$chartmesh$;
`;
