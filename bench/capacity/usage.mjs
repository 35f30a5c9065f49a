// Reads what a PostgreSQL server of this machine has used. The CPU time needs Linux.
import { cpuMsOf, postmasterOf } from '../support/process-usage.mjs';

/** The server's CPU time and WAL bytes since its start, and the connections of other clients. */
export async function usageOf(server, client) {
  const { rows } = await client.query(`
    select (pg_current_wal_insert_lsn() - '0/0')::float8 as "walBytes",
      count(*)::integer as connections
    from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()`);
  return { ...rows[0], cpuMs: cpuMsOf(postmasterOf(server)) };
}

/** The size of all tables with their indexes after a plain vacuum, and the rows that they hold. */
export async function storageOf(client) {
  await client.query('vacuum');
  const { rows } = await client.query(`
    select sum(pg_total_relation_size(relid))::float8 as bytes,
      (select count(*)::integer from chartmesh_entity) as entities,
      (select count(*)::integer from chartmesh_history) as entries
    from pg_stat_user_tables`);
  return rows[0];
}
