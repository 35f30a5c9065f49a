/** Checks the schema in which a store is about to create its tables. */
import { StoreError, StoreSetupError } from '../../../errors/stores.ts';
import { preview } from '../../../errors.ts';
import type { OpenOptions } from '../../../ports.ts';
import { warnProcess } from '../../../system/output.ts';
import { textArray } from './binary-array.ts';
import { type Connections, quoted } from './connections.ts';

/**
 * The maximum number of other schemas to search. It keeps the first start short in a database that
 * has a schema for each tenant.
 */
const MAX_SCHEMAS = 20;

/**
 * The second column says whether entities in that schema refuse the start. They do in `public` and
 * `chartmesh` if the schema $1 does not exist, and in `chartmesh` if $2 says that nobody has chosen
 * the schema and that turns out to be `public`.
 */
const READABLE_SCHEMAS = `
select nspname, (nspname in ('public', 'chartmesh') and $1 <> ''
  and not exists (select from pg_namespace where nspname = $1))
  or (nspname = 'chartmesh' and $2::boolean and coalesce(current_schema() = 'public', false))
from pg_class c join pg_namespace n on n.oid = relnamespace
where relname = 'chartmesh_entity' and not pg_table_is_visible(c.oid)
  and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')
order by 2 desc, c.oid limit ${MAX_SCHEMAS}`;

/** Finds a kind that has shards and entities. The second column prefers those that $2 selects. */
const anyKindIn = (schema: string) => `
select kind, cardinality($2::text[]) = 0 or kind = any ($2::text[]) from (
  select distinct kind from ${quoted(schema)}.chartmesh_shard where cluster = $1
) k where (
  select key from ${quoted(schema)}.chartmesh_entity
  where cluster = $1 and kind = k.kind and body is not null order by key limit 1
) is not null order by 2 desc limit 1`;

/** Finds another role that would get a privilege on a table that this role creates in `public`. */
const GRANTEE = `
select case grantee when 0 then 'PUBLIC' else grantee::regrole::text end
from pg_default_acl, aclexplode(defaclacl)
where current_schema() = 'public' and defaclobjtype = 'r' and grantee <> defaclrole
  and pg_get_userbyid(defaclrole) = current_user
  and defaclnamespace in (0, to_regnamespace('public'))
order by 1 limit 1`;

/** Some hosts publish `public` through an API. @throws StoreSetupError, StoreError */
export async function refusePublicTables(connections: Connections): Promise<void> {
  const [[role] = []] = await connections.run(GRANTEE, []);
  if (!role) return;
  throw new StoreSetupError(
    'postgres',
    'tables',
    `its tables would be created in the schema "public", whose default privileges grant them to the role ${role}`,
    "Pass { schema: 'chartmesh' } to postgresStore, or schema=chartmesh in the URL of a command. If that role may access all entities, name the schema 'public' instead.",
  );
}

/**
 * Looks for entities of the cluster in other schemas, which suggest that `schema` has changed by
 * mistake. Separate stores in one database are valid, so this mostly warns. It refuses only a node
 * that would create its schema beside one of the two usual ones, or that has lost its option.
 *
 * @throws StoreSetupError, StoreError
 */
export async function checkOtherSchemas(
  connections: Connections,
  schema: string | null,
  cluster: string,
  { environment, kinds = [], hasSchemaOption }: OpenOptions & { readonly hasSchemaOption: boolean },
): Promise<void> {
  // Commands pass no environment, and `copy` and `move` fill the schema that they create.
  const isNode = environment !== undefined;
  const values = [(isNode && schema) || '', String(isNode && !hasSchemaOption)];
  let warning: string | undefined;
  for (const [other, refuses] of await connections.run(READABLE_SCHEMAS, values)) {
    const [[kind, isWanted] = []] = await connections
      .run(anyKindIn(other ?? ''), [cluster, textArray(kinds)])
      .catch((error: unknown) => {
        // A mere warning must not fail the start, and neither must a table that was just dropped.
        if (StoreError.is(error) && !(refuses === 't' && error.retryable)) return [];
        throw error;
      });
    if (!other || !kind) continue;
    const found = `the schema ${quoted(other)} has entities of the cluster ${preview(cluster)}`;
    const use = `To use these, pass { schema: ${JSON.stringify(other)} } to postgresStore.`;
    if (refuses === 't' && isWanted === 't') {
      const own = schema ?? 'public';
      const problem = `the kind ${preview(kind)} would begin empty in the schema ${quoted(own)}, but ${found}`;
      const empty =
        own === 'public' ? "pass { schema: 'public' }" : `run: create schema ${quoted(own)}`;
      const hint = `${use} To move them, see the option \`schema\` in docs/reference/stores.md. To begin empty, ${empty}`;
      throw new StoreSetupError('postgres', 'tables', problem, hint);
    }
    // Another kind may be served from this store later, so the entities of any kind count here.
    warning ??= `The store creates new, empty tables, but ${found}. ${use} Without that option, ?schema= applies only if you pass a URL, and not if you pass a pool.`;
    if (refuses !== 't') break;
  }
  if (warning) warnProcess(warning, 'CHARTMESH_STORE_SCHEMA');
}
