/**
 * Reads and writes the table `chartmesh_limit`, through which the nodes share the concurrency and
 * rate limits of steps. It has one row for each `limit()`, and is created on first use.
 */
import { StoreError, StoreSetupError } from '../../../errors/stores.ts';
import type { LimitRow, LimitSession, LimitSwap } from '../limit-session.ts';
import { bytesIn, numberIn } from './columns.ts';
import type { Connections } from './connections.ts';
import { stateOf } from './failure.ts';
import { LIMIT_SCHEMA } from './limit-schema.ts';

const FILE = 'node_modules/chartmesh/sql/postgres-limits.sql';
const UNDEFINED_TABLE = '42P01';
const NOT_PERMITTED = '42501';

const MISSING_TABLE = `select where to_regclass('chartmesh_limit') is null`;

const ROW = `tag, encode(body, 'base64'), floor(extract(epoch from clock_timestamp()) * 1000)`;

const READ = `
select ${ROW} from (select) one left join chartmesh_limit on cluster = $1 and name = $2`;

/**
 * Replaces a limit's row if its `tag` is still the expected one ($3), and returns the row either
 * way. On a mismatch, the statement writes the old values back instead of skipping the update,
 * because `returning` yields only rows that were updated.
 */
const SWAP = `
insert into chartmesh_limit as l (cluster, name, tag, body)
values ($1, $2, $4::bigint, decode($5, 'base64'))
on conflict (cluster, name) do update set
  tag = case when l.tag = $3::bigint then excluded.tag else l.tag end,
  body = case when l.tag = $3::bigint then excluded.body else l.body end
returning ${ROW}`;

export class PostgresLimits implements LimitSession {
  readonly #cluster: string;
  readonly #connections: Connections;
  #isPrepared = false;

  constructor(cluster: string, connections: Connections) {
    this.#cluster = cluster;
    this.#connections = connections;
  }

  readLimit(name: string): Promise<LimitRow> {
    return this.#run(READ, [name]);
  }

  swapLimit({ name, was, tag, body }: LimitSwap): Promise<LimitRow> {
    return this.#run(SWAP, [name, `${was ?? 0}`, `${tag}`, Buffer.from(body).toString('base64')]);
  }

  async #run(text: string, values: readonly string[]): Promise<LimitRow> {
    if (!this.#isPrepared) await this.#prepare();
    const run = () => this.#connections.run(text, [this.#cluster, ...values], undefined, true);
    const [[tag, body, now] = []] = await run().catch(async (error: unknown) => {
      // The table can disappear if a backup from before its creation is restored. Create it again.
      if (!hasState(error, UNDEFINED_TABLE)) throw error;
      await this.#createTable();
      return run();
    });
    return { tag: numberIn(tag), body: bytesIn(body), now: Number(now) };
  }

  /**
   * Creates the table if it is missing. Checking first avoids a failed statement, which would
   * appear as an error in the server's log.
   */
  async #prepare(): Promise<void> {
    const missing = await this.#connections.run(MISSING_TABLE, []);
    if (missing.length > 0) await this.#createTable();
    this.#isPrepared = true;
  }

  async #createTable(): Promise<void> {
    try {
      await this.#connections.script(LIMIT_SCHEMA);
    } catch (cause) {
      if (!hasState(cause, NOT_PERMITTED)) throw cause;
      const problem =
        'limit() needs the table chartmesh_limit, which the database user may not create';
      const hint = `Run \`psql -f ${FILE}\` once, as the owner of the tables. Steps with a limit wait until then.`;
      throw new StoreSetupError('postgres', 'tables', problem, hint, { cause });
    }
  }
}

function hasState(error: unknown, state: string): boolean {
  return StoreError.is(error) && stateOf(error.cause) === state;
}
