import { StoreSetupError } from '../../../errors/stores.ts';
import { preview } from '../../../errors.ts';
import { FEEDS } from '../../../limits/transitions.ts';
import type { Clock, OpenOptions } from '../../../ports.ts';
import type { EntityStore, StoreSession } from '../entity-store.ts';
import { checkEnvironment } from '../environment.ts';
import type { StoreAddress } from '../letters.ts';
import { checkCluster } from '../storable.ts';
import { Dialer, type PostgresPool } from './client.ts';
import { Connections, quoted } from './connections.ts';
import { environmentRow } from './environment-row.ts';
import { checkSequence, warnOfStrayFunction } from './moved-tables.ts';
import { PostgresSession } from './postgres-session.ts';
import { clustersIn, recordsIn } from './records.ts';
import { find, prepareTables, schemaOfFormat1, type Tables } from './tables.ts';
import { poolOf, schemaInUrl } from './url.ts';

export interface PostgresStoreOptions {
  /**
   * The schema of the tables, spelled exactly as in PostgreSQL. It is created if it is missing.
   * Default: the parameter `schema` of a connection string, or else the `search_path`.
   */
  readonly schema?: string;
}

/**
 * The number of connections for entity records: one for reads and two for writes. Infrequent
 * statements use the same connections.
 */
const RECORD_CONNECTIONS = 3;
/**
 * The maximum length of a schema name. PostgreSQL truncates longer identifiers, so two different
 * names could otherwise mean the same schema.
 */
const MAX_NAME_BYTES = 63;

type StoresBySchema = Map<string | null, EntityStore>;

const storesByPool = new WeakMap<PostgresPool, StoresBySchema>();
const storesByUrl = new Map<string, StoresBySchema>();

/**
 * Stores entities in PostgreSQL. A node opens its own connections with the pool's configuration,
 * and takes none from the pool. It opens up to five: one for lease renewals, one to poll for
 * messages and due entities, and three for everything else. If the store is in the node's options,
 * a sixth maintains the node's discovery entry. Each feed that the node consumes adds one
 * connection, and one more for retries.
 *
 * `database` is a pool of `pg`, or a connection string. With a string, the store imports `pg` when
 * it is opened. Calls with the same `database` and schema return the same store.
 *
 * @throws StoreSetupError
 */
export function postgresStore(
  database: PostgresPool | string,
  options: PostgresStoreOptions = {},
): EntityStore {
  const isUrl = typeof database === 'string';
  const dialer = dialerOf(database);
  const schema = schemaIn(options) ?? (isUrl ? schemaIn({ schema: schemaInUrl(database) }) : null);
  const known = isUrl ? storesByUrl.get(database) : storesByPool.get(database);
  const storesBySchema: StoresBySchema = known ?? new Map();
  let address: StoreAddress | null = null;
  const found = ({ id, database, schema }: Tables) => {
    address = { store: 'postgres', id, database, schema };
  };
  const store = storesBySchema.get(schema) ?? {
    name: 'postgres',
    spansMachines: true,
    open: async (cluster, clock, how) => open(await dialer(), schema, cluster, clock, found, how),
    addressOf: () => address,
    records: (cluster, kind, clock) => records(dialer, schema, cluster, kind, clock),
    clustersWith: async (kind, clock) =>
      clustersIn(await readingConnection(await dialer(), schema, clock), kind),
  };
  storesBySchema.set(schema, store);
  if (isUrl) storesByUrl.set(database, storesBySchema);
  else storesByPool.set(database, storesBySchema);
  return store;
}

/**
 * Validates a pool or connection string, and returns a function that gives its `Dialer`.
 *
 * @throws StoreSetupError
 */
function dialerOf(database: PostgresPool | string): () => Promise<Dialer> {
  if (typeof database !== 'string') {
    const dialer = new Dialer(database);
    return async () => dialer;
  }
  schemaInUrl(database);
  return async () => new Dialer(await poolOf(database));
}

async function open(
  dialer: Dialer,
  given: string | null,
  cluster: string,
  clock: Clock,
  found: (tables: Tables) => void,
  options: OpenOptions = {},
): Promise<StoreSession> {
  checkCluster(cluster);
  const schema = given ?? (await schemaBeforeListeners(dialer, clock));
  const lives = connectionsOf(dialer, schema, 1, clock);
  try {
    const tables = await prepareTables(lives, schema, clock, options.mustExist);
    await checkEnvironment('postgres', environmentRow(lives, cluster), options);
    await checkSequence(lives, tables.schema);
    await warnOfStrayFunction(lives, tables.schema);
    found(tables);
    const polls = connectionsOf(dialer, schema, 1, clock);
    const others = connectionsOf(dialer, schema, RECORD_CONNECTIONS, clock);
    const feeds = connectionsOf(dialer, schema, FEEDS.maxConnections, clock);
    return new PostgresSession(
      cluster,
      tables,
      { leases: lives, polls, others, feeds },
      clock,
      options,
    );
  } catch (error) {
    await lives.close();
    throw error;
  }
}

async function* records(
  dialer: () => Promise<Dialer>,
  given: string | null,
  cluster: string,
  kind: string,
  clock: Clock,
) {
  checkCluster(cluster);
  yield* recordsIn(await readingConnection(await dialer(), given, clock), cluster, kind);
}

async function readingConnection(dialer: Dialer, given: string | null, clock: Clock) {
  return connectionsOf(dialer, given ?? (await schemaBeforeListeners(dialer, clock)), 1, clock);
}

/**
 * Finds entities that an earlier release has stored in another schema than the one on the pool's
 * `search_path`. Returns their schema, or null if there is none.
 *
 * This happens if a `connect` listener of the pool sets the `search_path`, because releases with
 * storage format 1 did not call those listeners. The store must keep using the old schema, or the
 * existing entities would start again from scratch.
 */
async function schemaBeforeListeners(dialer: Dialer, clock: Clock): Promise<string | null> {
  if (!dialer.hasListeners) return null;
  const withConnection = async <Result>(by: Dialer, work: (on: Connections) => Promise<Result>) => {
    const connections = connectionsOf(by, null, 1, clock);
    return work(connections).finally(() => connections.close());
  };
  const schema = await withConnection(dialer.withoutListeners(), schemaOfFormat1);
  if (schema === null || (await withConnection(dialer, find))?.schema === schema) return null;
  process.emitWarning(
    `A \`connect\` listener of the pool changes the search_path away from the schema ${quoted(schema)}, where an ` +
      'earlier release has stored entities. The store keeps using these. Name the schema that ' +
      'you want: postgresStore(pool, { schema }).',
    { code: 'CHARTMESH_STORE_SCHEMA' },
  );
  return schema;
}

function connectionsOf(dialer: Dialer, schema: string | null, max: number, clock: Clock) {
  return new Connections({ dialer, clock, max, schema });
}

/**
 * Validates the options of `postgresStore`, and returns the schema, if any.
 *
 * @throws StoreSetupError
 */
function schemaIn(options: unknown): string | null {
  const invalid = (problem: string) =>
    new StoreSetupError('postgres', 'invalid', problem, 'Write postgresStore(pool, { schema }).');
  if (typeof options !== 'object' || options === null) {
    throw invalid(`its options must be an object, got ${preview(options)}`);
  }
  const unknown = Object.keys(options).find((name) => name !== 'schema');
  if (unknown !== undefined) throw invalid(`it has no option ${preview(unknown)}`);
  const schema = 'schema' in options ? options.schema : undefined;
  if (schema === undefined) return null;
  const isString = typeof schema === 'string' && schema.isWellFormed() && !schema.includes('\0');
  // Refuse `$user`, which a `search_path` expands to the role name even when it is quoted.
  const isName = isString && schema !== '' && schema !== '$user' && !schema.startsWith('pg_');
  if (isName && Buffer.byteLength(schema) <= MAX_NAME_BYTES) return schema;
  const rule = `a name of 1 to ${MAX_NAME_BYTES} bytes that PostgreSQL does not reserve`;
  throw invalid(`\`schema\` must be ${rule}, got ${preview(schema)}`);
}
