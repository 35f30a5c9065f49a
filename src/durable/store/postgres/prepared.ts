/**
 * The prepared statement cache of one connection. It pays off because PostgreSQL takes longer to
 * plan one of the store's writes than to run it.
 */

/**
 * Maximum number of prepared statements per connection. Reads and writes have dozens of variants,
 * 32 of them in `lone-write.ts`, and each plan uses server memory.
 */
const MAX_PREPARED = 64;

export interface Prepared {
  readonly name: string;
  /** True once the server is known to have prepared the statement. */
  isParsed: boolean;
}

export class PreparedStatements {
  readonly #prefix: string;
  readonly #byText = new Map<string, Prepared>();

  /**
   * `id` is unique to the connection, and is part of each statement name. Names thus cannot collide
   * even if a pooler lets several connections share one backend.
   */
  constructor(id: string) {
    this.#prefix = `chartmesh ${id}`;
  }

  /**
   * Returns the cache entry for the SQL string, or null if the string is new and the cache is full.
   */
  of(text: string): Prepared | null {
    const known = this.#byText.get(text);
    if (known || this.#byText.size >= MAX_PREPARED) return known ?? null;
    const prepared = { name: `${this.#prefix} ${this.#byText.size}`, isParsed: false };
    this.#byText.set(text, prepared);
    return prepared;
  }
}
