import type { EntityName, RecordColumns, WriteRequest } from '../entity-store.ts';

/** The row of an entity. Writes reuse its buffer, because allocating is slower than copying. */
export class Row {
  readonly kind: string;
  readonly key: string;
  shard = 0;
  tag = 0;
  due: number | null = null;
  readonly columns: RecordColumns = {
    state: '',
    since: 0,
    version: 0,
    halted: null,
    status: null,
    born: null,
    revision: null,
    attempts: 0,
  };
  /** The size of the record in bytes; null for a deleted entity. */
  length: number | null = null;
  #bytes = new Uint8Array();

  constructor({ kind, key }: EntityName) {
    this.kind = kind;
    this.key = key;
  }

  /** A copy of the record; null for a deleted entity. */
  get body(): Uint8Array | null {
    return this.length === null ? null : this.#bytes.slice(0, this.length);
  }

  write({ shard, tag, due, columns, body }: WriteRequest): void {
    this.shard = shard;
    this.tag = tag;
    this.due = due;
    Object.assign(this.columns, columns);
    if (this.columns.feeds !== columns.feeds) Object.assign(this.columns, { feeds: undefined });
    if (!columns.fields && this.columns.fields) Object.assign(this.columns, { fields: undefined });
    this.length = body?.length ?? null;
    const length = body?.length ?? 0;
    const capacity = this.#bytes.length;
    if (length > capacity || 4 * length < capacity)
      this.#bytes = new Uint8Array(length + (length >> 3));
    if (body) this.#bytes.set(body);
  }
}
