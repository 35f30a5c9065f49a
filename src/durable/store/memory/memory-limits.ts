import type { LimitRow, LimitSwap } from '../limit-session.ts';

/** The in-memory equivalent of the table `chartmesh_limit`, with one row for each `limit()`. */
export class MemoryLimits {
  readonly #rows = new Map<string, Pick<LimitSwap, 'tag' | 'body'>>();

  read(name: string, now: number): LimitRow {
    const row = this.#rows.get(name);
    return { tag: row?.tag ?? null, body: row ? Uint8Array.from(row.body) : null, now };
  }

  swap({ name, was, tag, body }: LimitSwap, now: number): LimitRow {
    const isExpected = (this.#rows.get(name)?.tag ?? was) === was;
    if (isExpected) this.#rows.set(name, { tag, body: Uint8Array.from(body) });
    return this.read(name, now);
  }
}
