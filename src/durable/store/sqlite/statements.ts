import type { Connection } from './connection.ts';
import type { SqliteValues } from './driver.ts';

/** Runs the statements of `sql.ts` for one cluster. */
export class Statements {
  readonly #connection: Connection;
  readonly #cluster: string;

  constructor(connection: Connection, cluster: string) {
    this.#connection = connection;
    this.#cluster = cluster;
  }

  /** Runs a statement, and returns the number of rows that it changed. */
  run(text: string, values: SqliteValues): number {
    return this.#connection.run(text, { cluster: this.#cluster, ...values });
  }

  /** Returns all result rows. `Row` must match the selected columns; this is not checked. */
  all<Row>(text: string, values: SqliteValues = {}): readonly Row[] {
    return this.#connection.all<Row>(text, { cluster: this.#cluster, ...values });
  }
}
