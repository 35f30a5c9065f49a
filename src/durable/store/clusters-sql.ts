/**
 * Selects the names of the clusters that have records of a kind. The query works in SQLite and
 * PostgreSQL, on tables of any format. It is a skip scan on the primary key, so it reads few rows.
 */
export const clustersWithSql = (kind: string) => `
with recursive known (name) as (
  select min(cluster) from chartmesh_entity
  union all
  select (select min(cluster) from chartmesh_entity where cluster > name)
  from known where name is not null
)
select name from known where (
  select key from chartmesh_entity where cluster = name and kind = ${kind} and body is not null
  order by key limit 1
) is not null`;
