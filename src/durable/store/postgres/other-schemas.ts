/**
 * Warns if a node is about to create empty tables although another PostgreSQL schema has its
 * cluster's entities. That usually means that the configured schema has changed by mistake.
 */
import { StoreError } from '../../../errors/stores.ts';
import { preview } from '../../../errors.ts';
import { warnProcess } from '../../../system/output.ts';
import { type Connections, quoted } from './connections.ts';

/**
 * The maximum number of other schemas to search. It keeps the first start short in a database that
 * has a schema for each tenant.
 */
const MAX_SCHEMAS = 20;

const READABLE_SCHEMAS = `
select nspname from pg_class c join pg_namespace n on n.oid = relnamespace
where relname = 'chartmesh_entity' and not pg_table_is_visible(c.oid)
  and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')
order by c.oid limit ${MAX_SCHEMAS}`;

const anyEntityIn = (schema: string) =>
  `select from ${quoted(schema)}.chartmesh_entity where cluster = $1 order by kind, key limit 1`;

/**
 * Warns if another schema has entities of the cluster. Call it before creating the tables. It does
 * not refuse the start, because separate stores in one database are valid.
 */
export async function warnOfOtherSchema(connections: Connections, cluster: string): Promise<void> {
  // A table that is locked or has just been dropped must not fail the start.
  const rowsOf = (text: string, ...values: readonly string[]) =>
    connections.run(text, values).catch((error: unknown) => {
      if (StoreError.is(error)) return [];
      throw error;
    });
  for (const [schema] of await rowsOf(READABLE_SCHEMAS)) {
    if (!schema || (await rowsOf(anyEntityIn(schema), cluster)).length === 0) continue;
    warnProcess(
      `The store creates new, empty tables, but the schema ${quoted(schema)} has entities of ` +
        `the cluster ${preview(cluster)}. To use these, pass { schema: ` +
        `${JSON.stringify(schema)} } to postgresStore. Without that option, ?schema= applies ` +
        'only if you pass a URL, and not if you pass a pool.',
      'CHARTMESH_STORE_SCHEMA',
    );
    return;
  }
}
