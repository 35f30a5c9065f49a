/** Parsers for column values, which all arrive as strings. */
import type { EntityStatus } from '../entity-store.ts';

type Column = string | null | undefined;

const STATUSES: readonly EntityStatus[] = ['active', 'done', 'halted', 'unreadable'];

export function numberIn(column: Column): number | null {
  return typeof column === 'string' ? Number(column) : null;
}

export function bytesIn(base64: Column): Uint8Array | null {
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : null;
}

export function statusIn(column: Column): EntityStatus | null {
  return STATUSES.find((status) => status === column) ?? null;
}
