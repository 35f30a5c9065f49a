import { StoreSetupError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { LimitedStatement } from './statement.ts';
import { parseUrl } from './url.ts';

/**
 * A `pg` pool. The store uses its options and its `connect` listeners, but never takes a connection
 * from it.
 *
 * The options are read for each new connection, so a changed `pool.options.password` or a password
 * function takes effect.
 *
 * - `connectionTimeoutMillis` is the time to connect. Without it, the store allows 3 s, or the
 *   `connect_timeout` of the `connectionString`.
 * - `statement_timeout` applies if it is shorter than the store's own timeout.
 * - With `maxLifetimeSeconds`, an older connection is replaced before its next statement.
 * - `onConnect` and the `connect` listeners run for each connection, before the store's statements.
 * - With a `max` of 5 or less, a node opens four connections and one for each feed, instead of six
 *   and two. A higher `max` has no effect.
 * - `idleTimeoutMillis` has no effect. The connections stay open until the node stops.
 */
export interface PostgresPool {
  readonly options: object;
}

/** A query config object, as `client.query()` of `pg` takes it. */
export interface PlainQuery {
  readonly text: string;
}

interface PlainResult {
  rows: Record<string, unknown>[];
}

/** `pg` returns an array of results when the query string contains several statements. */
export type PlainResults = PlainResult | PlainResult[];

/** The part of the `pg` client API that the store uses. */
export interface PostgresClient {
  connect(): Promise<unknown>;
  query(statement: LimitedStatement): unknown;
  query(script: string): Promise<unknown>;
  query(query: PlainQuery): Promise<PlainResults>;
  end(): Promise<void>;
  on(event: 'error' | 'end' | 'notification', listener: () => void): unknown;
  /** The backend process id reported at connection time. A pooler reports a made-up id. */
  readonly processID?: number | null;
  readonly connection: { readonly stream: { destroy(): unknown } };
}

/** The pool options that the store applies itself. The `pg` client reads all other options. */
interface PoolOptions {
  readonly connectionString?: string;
  readonly connectionTimeoutMillis?: number;
  readonly max?: number;
  readonly maxLifetimeSeconds?: number;
  readonly statement_timeout?: number | false;
  readonly keepAlive?: boolean;
  readonly keepAliveInitialDelayMillis?: number;
  readonly fallback_application_name?: string;
  readonly onConnect?: (client: PostgresClient) => unknown;
}

interface Pool {
  readonly Client: new (options: object) => PostgresClient;
  readonly options: PoolOptions;
  emit(event: 'connect', client: PostgresClient): unknown;
  listenerCount(event: 'connect'): number;
}

const KEEP_ALIVE_MS = 60_000;

/**
 * Opens connections with the configuration of the application's `pg` pool, but outside that pool.
 * Otherwise the node's lease renewals would have to wait whenever the application keeps the pool
 * busy. Like the pool, this class reads the options again for each connection.
 */
export class Dialer {
  readonly #pool: Pool;
  readonly #callsListeners: boolean;

  /** Checks that `pool` is a pool of `pg`. @throws StoreSetupError */
  constructor(pool: PostgresPool, callsListeners = true) {
    if (!isPool(pool)) {
      const hint = 'Pass postgresStore() a connection string, or a Pool from `pg` (not pg-native).';
      throw new StoreSetupError('postgres', 'invalid', 'this is not a `pg` Pool', hint);
    }
    this.#pool = pool;
    this.#callsListeners = callsListeners;
  }

  get hasListeners(): boolean {
    return this.#pool.listenerCount('connect') > 0;
  }

  get connectTimeoutMs(): number {
    const { connectionString, connectionTimeoutMillis } = this.#pool.options;
    const givenMs = Number(connectionTimeoutMillis) || parseUrl(connectionString)?.connectTimeoutMs;
    return givenMs ?? DURABLE.connectTimeoutMs;
  }

  get statementTimeoutMs(): number {
    return Number(this.#pool.options.statement_timeout) || Number.POSITIVE_INFINITY;
  }

  get poolMax(): number {
    return Number(this.#pool.options.max) || Number.POSITIVE_INFINITY;
  }

  get lifetimeMs(): number {
    return Number(this.#pool.options.maxLifetimeSeconds) * 1_000 || Number.POSITIVE_INFINITY;
  }

  withoutListeners(): Dialer {
    return new Dialer(this.#pool, false);
  }

  newClient(): PostgresClient {
    const { Client, options } = this.#pool;
    // The pool makes the password non-enumerable, and a plain copy would lose the password.
    const copy = Object.defineProperties({}, Object.getOwnPropertyDescriptors(options));
    const own = Object.assign(copy, {
      // Identifies the connection in `pg_stat_activity`; `application_name` takes precedence.
      fallback_application_name: options.fallback_application_name ?? 'chartmesh',
      // Turn off the timeout of `pg`. The store enforces `connectionTimeoutMillis` itself, so that
      // it also covers `onConnect` and the `connect` listeners.
      connectionTimeoutMillis: 0,
      // TCP keepalive is on by default because firewalls drop idle connections after some minutes.
      keepAlive: options.keepAlive ?? true,
      keepAliveInitialDelayMillis: options.keepAliveInitialDelayMillis ?? KEEP_ALIVE_MS,
      // Turn off pipelining even if the pool has it, because the store runs one statement at a time
      // on each connection.
      pipeline: false,
      ...(parseUrl(options.connectionString)?.bindsChannel && { enableChannelBinding: true }),
    });
    return new Client(own);
  }

  /**
   * Connects, and runs the pool's `onConnect` hook and `connect` listeners. Queries that a listener
   * issues synchronously run before those of the store.
   */
  async connect(client: PostgresClient): Promise<void> {
    await client.connect();
    await this.#pool.options.onConnect?.(client);
    if (this.#callsListeners) this.#pool.emit('connect', client);
  }
}

/**
 * Accepts only a pool of the JavaScript `pg` client. The store sends parse, bind and execute
 * messages separately, which pg-native cannot do. The method `getStartupConf` tells the two apart,
 * since only the JavaScript client has it.
 */
function isPool(pool: unknown): pool is Pool {
  if (typeof pool !== 'object' || pool === null) return false;
  if (!('Client' in pool && 'options' in pool && 'emit' in pool)) return false;
  const { Client, options } = pool;
  const hasOptions = typeof options === 'object' && options !== null;
  return hasOptions && typeof Client === 'function' && 'getStartupConf' in (Client.prototype ?? {});
}
