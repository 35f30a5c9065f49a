/** Texts that PostgreSQL would refuse, and with them a write or a batch that must not get stuck. */
import type { RelayBatch, WriteRequest } from '../entity-store.ts';

type Cargo = RelayBatch['rows'][number];

/** For a database whose encoding lacks characters. Only texts for people are changed. */
export function inAscii(request: WriteRequest): WriteRequest {
  const { columns, refused = [] } = request;
  return {
    ...request,
    columns: { ...columns, halted: columns.halted === null ? null : escaped(columns.halted) },
    refused: refused.map((row) => ({ ...row, error: escaped(row.error) })),
  };
}

function escaped(text: string): string {
  return text.replace(/\P{ASCII}/gu, (sign) => `\\u{${sign.codePointAt(0)?.toString(16)}}`);
}

/**
 * Another store may hold an event that the inbox of PostgreSQL does not take. Its text becomes the
 * body of the message, which the receiver cannot read and keeps as a dead letter.
 */
export function storableCargo(row: Cargo): Cargo {
  if (row.event === null || isEvent(row.event)) return row;
  return { ...row, body: row.body ?? Buffer.from(row.event), event: null };
}

/** `jsonb` has neither NUL nor halves of surrogate pairs, and no numbers of any size. */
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
