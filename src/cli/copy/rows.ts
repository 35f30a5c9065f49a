/** Where the rows of the two stores differ, and a digest that tells whether a table has arrived. */
import { createHash } from 'node:crypto';
import { storableRelayRow } from '../../durable/store/postgres/sanitize.ts';
import { parseBatch } from '../../durable/store/sqlite/sqlite-inbox.ts';
import type { SourceRow } from './source.ts';

/** The row as PostgreSQL keeps it. */
export function translated(table: string, row: SourceRow): SourceRow {
  // A node that was killed has not ended its life. Its shards are free at once.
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

/** Takes the rows of a table in any order. */
export class Digest {
  rows = 0;
  #sum = 0n;

  /** `cells`: as `cellOf` gives them. */
  add(cells: readonly (string | null)[]): void {
    this.rows += 1;
    this.#sum += BigInt(`0x${sha256(JSON.stringify(cells))}`);
  }

  equals(other: Digest): boolean {
    return this.rows === other.rows && this.#sum === other.#sum;
  }
}

/** A value in a form that is the same from both databases. Bytes become their hash. */
export function cellOf(value: SourceRow[string] | undefined, type: string): string | null {
  if (value === null || value === undefined) return null;
  if (value instanceof Uint8Array) return sha256(value);
  return type === 'jsonb' ? JSON.stringify(JSON.parse(String(value)), sorted) : String(value);
}

/** `jsonb` has its own order of fields. */
function sorted(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
