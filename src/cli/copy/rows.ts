/**
 * Converts rows from SQLite to PostgreSQL, and computes a digest to verify that a table was copied
 * correctly.
 */
import { createHash } from 'node:crypto';
import { storableRelayRow } from '../../durable/store/postgres/sanitize.ts';
import { parseBatch } from '../../durable/store/sqlite/sqlite-inbox.ts';
import type { SourceRow } from './source.ts';

/** Converts a row from SQLite to the form in which PostgreSQL stores it. */
export function translated(table: string, row: SourceRow): SourceRow {
  // A node that was killed has not ended its lease. Marking all leases as ended frees their shards
  // immediately.
  if (table === 'chartmesh_life') return { ...row, gone: 1 };
  if (table === 'chartmesh_relay' && typeof row.cargo === 'string') {
    const { rows, origin = null } = parseBatch(row.cargo);
    const parts = rows.map(({ shard, key, once, body, event }) => {
      return [shard, key, once, body && Buffer.from(body).toString('base64'), event, origin];
    });
    return { ...row, cargo: JSON.stringify(parts) };
  }
  const { event } = row;
  if (typeof event !== 'string' || !('body' in row)) return row;
  const body = row.body instanceof Uint8Array ? row.body : null;
  const storable = storableRelayRow({ shard: 0, key: '', once: null, body, event });
  return { ...row, body: storable.body, event: storable.event };
}

/** A checksum of the rows of a table, which does not depend on their order. */
export class Digest {
  rows = 0;
  #sum = 0n;

  /** Adds one row, whose `cells` are results of `cellOf`. */
  add(cells: readonly (string | null)[]): void {
    this.rows += 1;
    this.#sum += BigInt(`0x${sha256(JSON.stringify(cells))}`);
  }

  equals(other: Digest): boolean {
    return this.rows === other.rows && this.#sum === other.#sum;
  }
}

/**
 * Normalizes a value, so that it is the same whichever database it was read from. Bytes are
 * replaced by their hash.
 */
export function cellOf(value: SourceRow[string] | undefined, type: string): string | null {
  if (value === null || value === undefined) return null;
  if (value instanceof Uint8Array) return sha256(value);
  return type === 'jsonb' ? JSON.stringify(JSON.parse(String(value)), sorted) : String(value);
}

/**
 * A JSON replacer that sorts the fields of objects, because `jsonb` does not preserve their order.
 */
function sorted(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
