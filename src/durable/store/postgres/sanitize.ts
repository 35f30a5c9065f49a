/**
 * Sanitizes strings that PostgreSQL would reject. One such string would fail the whole write of an
 * entity, or a whole batch of messages that is relayed from another store.
 */
import type { RelayBatch, WriteRequest } from '../entity-store.ts';

type RelayRow = RelayBatch['rows'][number];

/**
 * Escapes non-ASCII characters, for a database whose encoding does not cover Unicode. Only
 * diagnostic messages are changed: the halt reason and the errors of dead letters.
 */
export function inAscii(request: WriteRequest): WriteRequest {
  const { columns, refused = [] } = request;
  return {
    ...request,
    columns: { ...columns, halted: columns.halted === null ? null : escaped(columns.halted) },
    refused: refused.map((row) => ({ ...row, error: escaped(row.error) })),
  };
}

function escaped(text: string): string {
  return text.replace(
    /\P{ASCII}/gu,
    (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`,
  );
}

/**
 * Makes a message that is relayed from another store acceptable to the PostgreSQL inbox. If the
 * `jsonb` column `event` cannot hold the message's JSON, that JSON goes into the binary column
 * `body` instead. The receiving entity cannot decode such a body, so the message ends up as a dead
 * letter instead of blocking its batch.
 */
export function storableRelayRow(row: RelayRow): RelayRow {
  if (row.event === null || isEvent(row.event)) return row;
  return { ...row, body: row.body ?? Buffer.from(row.event), event: null };
}

/**
 * True if the JSON is an event with a string `type` that `jsonb` can store. NUL characters, lone
 * surrogates and out-of-range numbers are not storable.
 */
function isEvent(json: string): boolean {
  let isStorable = true;
  const check = (key: string, value: unknown) => {
    for (const each of [key, value]) {
      if (typeof each === 'string') isStorable &&= each.isWellFormed() && !each.includes('\0');
      if (typeof each === 'number') isStorable &&= Number.isFinite(each);
    }
    return value;
  };
  try {
    return typeof JSON.parse(json, check).type === 'string' && isStorable;
  } catch {
    return false;
  }
}
