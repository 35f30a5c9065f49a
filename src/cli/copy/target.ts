/** The tables in PostgreSQL, filled in one transaction: an interrupted copy leaves them empty. */
import { quoted } from '../../durable/store/postgres/connections.ts';
import { CopyError } from './copy-error.ts';
import { cellOf, Digest } from './rows.ts';
import type { SourceRow } from './source.ts';
import {
  COLUMNS,
  type Column,
  cellSql,
  columnsByTable,
  insertionSql,
  listsOf,
  SETTINGS,
} from './statements.ts';

/** The part of the `pg` client's interface that is used here. */
export interface SqlClient {
  query(statement: {
    readonly text: string;
    readonly values: unknown[];
    readonly rowMode: 'array';
  }): Promise<{
    readonly rows: (string | null)[][];
    readonly fields: readonly { readonly name: string }[];
  }>;
}

/** The tables that contain rows even in a new, empty store. */
export const OWN_TABLES: readonly string[] = ['chartmesh_format', 'chartmesh_store'];

/**
 * The rows of one fetch. Their size is bounded, because bytes are fetched as hashes, and an event
 * is no larger than a message.
 */
const FETCHED_ROWS = 500;

export class Target {
  readonly #client: SqlClient;
  #columns = new Map<string, Column[]>();

  constructor(client: SqlClient) {
    this.#client = client;
  }

  /**
   * Begins the transaction, and locks the tables against writes until the commit.
   *
   * @throws CopyError if the tables are not empty
   */
  async begin(schema: string | null, sourceId: string | null): Promise<void> {
    await this.#run('begin isolation level read committed');
    await this.#run(SETTINGS, schema === null ? null : quoted(schema));
    this.#columns = columnsByTable(await this.#run(COLUMNS));
    const tables = [...this.#columns.keys()].filter((name) => !OWN_TABLES.includes(name)).sort();
    await this.#run(`lock table ${tables.join(', ')} in exclusive mode`);
    for (const table of tables) {
      if ((await this.#run(`select from ${table} limit 1`)).length === 0) continue;
      const [[id] = []] = await this.#run('select id from chartmesh_store');
      const what = id === sourceId ? 'an earlier copy of this file' : `data, in ${table}`;
      const hint = 'Choose an empty database, or add ?schema=NAME to the URL to use a new schema.';
      throw new CopyError(`the target has ${what}`, hint);
    }
  }

  /** @throws CopyError if the target lacks a column, such as one that a later release has added */
  columnsFor(table: string, names: readonly string[]): readonly Column[] {
    return names.map((name) => {
      const column = this.#columns.get(table)?.find((each) => each.name === name);
      if (column) return column;
      const hint =
        "Use the same chartmesh release as the nodes, and copy your application's tables separately.";
      throw new CopyError(`the target has no column ${table}.${name}`, hint);
    });
  }

  async insert(
    table: string,
    columns: readonly Column[],
    rows: readonly SourceRow[],
  ): Promise<void> {
    await this.#run(insertionSql(table, columns), ...listsOf(columns, rows));
  }

  /**
   * Reads the whole table back to compute its digest. `read` is called with the number of rows read
   * so far.
   */
  async digest(table: string, columns: readonly Column[], read: (rows: number) => void) {
    const cells = columns.map(cellSql);
    const digest = new Digest();
    await this.#run(`declare copied no scroll cursor for select ${cells.join(', ')} from ${table}`);
    for (let isFull = true; isFull; read(digest.rows)) {
      const rows = await this.#run(`fetch ${FETCHED_ROWS} from copied`);
      for (const row of rows) digest.add(columns.map(({ type }, at) => cellOf(row[at], type)));
      isFull = rows.length === FETCHED_ROWS;
    }
    await this.#run('close copied');
    return digest;
  }

  /**
   * The target takes over `storeId`, because other stores use that id to recognize the batches of
   * messages that they have already received from this store.
   */
  async commit(storeId: string | null, lastMessageId: number): Promise<void> {
    if (storeId !== null) await this.#run('update chartmesh_store set id = $1', storeId);
    if (lastMessageId > 0) {
      const sequence = `pg_get_serial_sequence('chartmesh_inbox', 'id')`;
      await this.#run(`select setval(${sequence}, $1)`, lastMessageId);
    }
    await this.#run(`analyze ${[...this.#columns.keys()].join(', ')}`);
    await this.#run('commit');
  }

  async #run(text: string, ...values: unknown[]) {
    return (await this.#client.query({ text, values, rowMode: 'array' })).rows;
  }
}
