/** Finds the tables of a store, and creates or upgrades them. */
import { StoreError, StoreSetupError, unusedStore } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock, OpenOptions } from '../../../ports.ts';
import { type Connections, quoted } from './connections.ts';
import { stateOf } from './failure.ts';
import { checkOtherSchemas, refusePublicTables } from './new-schema.ts';
import { POSTGRES_FORMAT, POSTGRES_SCHEMA } from './schema.ts';
import type { Row } from './statement.ts';

const FILE = 'node_modules/chartmesh/sql/postgres.sql';

export interface Tables {
  readonly id: string;
  readonly database: string;
  /**
   * The schema in which the tables were found, whether an option or the `search_path` selected it.
   */
  readonly schema: string;
  /** False if the database encoding cannot represent all Unicode characters. */
  readonly holdsUnicode: boolean;
}

interface Found {
  readonly schema: string;
  readonly isUpToDate: boolean;
}

const FIND = `
select nspname, exists (
  select from pg_class where relnamespace = c.relnamespace and relname = 'chartmesh_node')
from pg_class c join pg_namespace n on n.oid = relnamespace
where relname = 'chartmesh_entity' and pg_table_is_visible(c.oid)`;

/**
 * Finds a store table that has row-level security but no policy for this role. Such a table would
 * appear empty.
 */
const HIDDEN = `
select relname from pg_class c
where relname ~
    '^chartmesh_(life|shard|entity|once|format|store|inbox|dead|history|field|erase|relay|node)$'
  and relrowsecurity and pg_table_is_visible(c.oid) and row_security_active(c.oid)
  and not exists (
    select from pg_policy, unnest(polroles) role
    where polrelid = c.oid and case role when 0 then true else pg_has_role(role, 'usage') end)
limit 1`;

const FORMAT = 'select max(format) from chartmesh_format';
const STORE = `select id, current_setting('server_encoding'), upgraded, (
  select nspname from pg_namespace n join pg_class c on relnamespace = n.oid where c.oid = s.tableoid
), current_database() from chartmesh_store s`;
const RESTORE_ID = 'insert into chartmesh_store default values on conflict do nothing';

/**
 * The SQLSTATEs for a missing privilege to create or alter tables (42501), and for a missing schema
 * to create them in (3F000).
 */
const NOT_PERMITTED = ['42501', '3F000'];
const LOCK_TIMEOUT = '55P03';
const SYNTAX_ERROR = '42601';
/** The setup script uses `create or replace trigger`, which needs PostgreSQL 14. */
const MIN_MAJOR_VERSION = 14;

/**
 * Finds the store's tables, and creates or upgrades them if necessary.
 *
 * @throws StoreError, StoreSetupError
 */
export async function prepareTables(
  connections: Connections,
  schema: string | null,
  cluster: string,
  clock: Clock,
  options: OpenOptions & { readonly hasSchemaOption: boolean },
): Promise<Tables> {
  const until = clock.now() + DURABLE.openTimeoutMs;
  const found = await find(connections);
  if (options.mustExist && !found?.isUpToDate) throw unusedStore('postgres');
  if (found === null) {
    await options.beforeCreation?.();
    if (!options.hasSchemaOption) await refusePublicTables(connections);
    await checkOtherSchemas(connections, schema, cluster, options);
  } else await checkUsable(connections);
  for (let isDone = found?.isUpToDate; !isDone;) {
    try {
      await connections.script(await scriptFor(connections, schema));
      isDone = true;
    } catch (error) {
      // Another node may have created or upgraded the tables in the meantime.
      isDone = (await find(connections))?.isUpToDate;
      if (isDone) break;
      const state = StoreError.is(error) ? stateOf(error.cause) : null;
      if (state !== null && NOT_PERMITTED.includes(state)) throw notPermitted(found, schema, error);
      if (state === SYNTAX_ERROR) await checkVersion(connections, error);
      if (state !== LOCK_TIMEOUT || clock.now() >= until) throw error;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, DURABLE.upgradePauseMs));
    }
  }
  const [id, encoding, , tableSchema, database] = await storeRow(connections);
  return {
    id: id ?? '',
    database: database ?? '',
    schema: tableSchema ?? '',
    holdsUnicode: encoding === 'UTF8' || encoding === 'SQL_ASCII',
  };
}

/**
 * Returns the schema of the tables on the `search_path` if a release with storage format 1 created
 * them, and null otherwise.
 *
 * @throws StoreError
 */
export async function schemaOfFormat1(connections: Connections): Promise<string | null> {
  const found = await find(connections);
  if (found === null || !found.isUpToDate) return found?.schema ?? null;
  try {
    const [, , isUpgraded] = await storeRow(connections);
    return isUpgraded === 't' ? found.schema : null;
  } catch (error) {
    // If this role may not read the tables, assume that they belong to another application.
    if (StoreError.is(error) && error.reason === 'permission') return null;
    throw error;
  }
}

/** Finds the tables on the `search_path`. Returns null if there are none. @throws StoreError */
export async function find(connections: Connections): Promise<Found | null> {
  const [row] = await query(connections, FIND);
  return row === undefined ? null : { schema: row[0] ?? '', isUpToDate: row[1] === 't' };
}

/**
 * Checks that row-level security hides no table, and that the format is supported.
 *
 * @throws StoreError, StoreSetupError
 */
export async function checkUsable(connections: Connections): Promise<void> {
  const [[hidden] = []] = await query(connections, HIDDEN);
  // If row-level security hides a table, make the server raise an error that says so. With
  // `row_security` off, it rejects a query on that table instead of returning no rows.
  if (hidden) await connections.script(`set local row_security = off; table ${hidden} limit 0`);
  const [[format] = []] = await query(connections, FORMAT);
  if (Number(format ?? 0) <= POSTGRES_FORMAT) return;
  throw new StoreSetupError(
    'postgres',
    'format',
    `its tables have format ${format}, and this release knows format ${POSTGRES_FORMAT}`,
    'Upgrade chartmesh on this node.',
  );
}

async function checkVersion(connections: Connections, cause: unknown): Promise<void> {
  const [[number] = []] = await query(connections, `select current_setting('server_version_num')`);
  const major = Math.floor(Number(number) / 10_000);
  if (major >= MIN_MAJOR_VERSION) return;
  const problem = `its tables need PostgreSQL ${MIN_MAJOR_VERSION} or later, and the server has version ${major}`;
  throw new StoreSetupError('postgres', 'tables', problem, 'Upgrade the server.', { cause });
}

async function scriptFor(connections: Connections, schema: string | null): Promise<string> {
  if (schema === null) return POSTGRES_SCHEMA;
  // Check first: `create schema if not exists` needs the right to create schemas, even if the
  // schema exists.
  const known = await query(connections, 'select from pg_namespace where nspname = $1', schema);
  if (known.length > 0) return POSTGRES_SCHEMA;
  return `create schema if not exists ${quoted(schema)};${POSTGRES_SCHEMA}`;
}

async function storeRow(connections: Connections): Promise<Row> {
  const [row] = await query(connections, STORE);
  if (row !== undefined) return row;
  await query(connections, RESTORE_ID);
  return (await query(connections, STORE))[0] ?? [];
}

/** Runs a setup query with a long timeout, since it may wait for another node's schema upgrade. */
function query(connections: Connections, text: string, ...values: readonly string[]) {
  return connections.run(text, values, DURABLE.slowStatementMs);
}

function notPermitted(found: Found | null, schema: string | null, cause: unknown): StoreSetupError {
  const tableSchema = found?.schema ?? schema;
  const where =
    tableSchema === null ? '' : ` with the schema ${quoted(tableSchema)} as its search_path,`;
  const [problem, who] =
    found === null
      ? [
          'its tables are missing, and the database user may not create them',
          'a user who may create tables',
        ]
      : [
          'its tables have format 1, and the database user may not upgrade them',
          'the owner of the tables',
        ];
  const hint = `Run \`psql -f ${FILE}\` once,${where} as ${who}.`;
  return new StoreSetupError('postgres', 'tables', `${problem} with ${FILE}`, hint, { cause });
}
