/** Encodes and checks control fields by hand: a schema takes ten times as long per heartbeat. */
import { FIXED } from '../limits.ts';
import type { WireEntry } from './control-message.ts';

const STATE_CODES = { alive: 0, down: 1, left: 2 } as const;
const STATES = ['alive', 'down', 'left'] as const;

export const UID_BYTES = 16;
export const DIGEST_BYTES = 8;

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && isFrom(value, 0);
}

export function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value);
}

export function isFrom(value: unknown, least: number): value is number {
  return isNumber(value) && value >= least;
}

export function isId(value: unknown): value is string {
  return typeof value === 'string' && Buffer.byteLength(value) <= FIXED.maxNodeIdBytes;
}

/** Whether the value is a byte string of this length. The program holds such fields as hex. */
export function isRaw(value: unknown, bytes: number): value is Uint8Array {
  return value instanceof Uint8Array && value.length === bytes;
}

/** A buffer for all calls of `toHex`, since wrapping a small array costs more than encoding it. */
const scratch = Buffer.alloc(UID_BYTES);

export function toHex(raw: Uint8Array): string {
  scratch.set(raw);
  return scratch.toString('hex', 0, raw.length);
}

export function fromHex(digits: string): Uint8Array {
  return Buffer.from(digits, 'hex');
}

/** Rounds a duration, since an integer takes half the bytes of a float. */
export function wholeMs(ms: number): number {
  return Math.round(ms);
}

export function toFields(entry: WireEntry): readonly unknown[] {
  const { id, uid, incarnation, state, ageMs } = entry;
  return [id, fromHex(uid), incarnation, STATE_CODES[state], wholeMs(ageMs)];
}

/** Null if an entry is invalid. */
export function toEntries(fields: unknown): WireEntry[] | null {
  if (!Array.isArray(fields)) return null;
  const entries: WireEntry[] = [];
  for (const each of fields) {
    const entry = toEntry(each);
    if (entry === null) return null;
    entries.push(entry);
  }
  return entries;
}

function toEntry(fields: unknown): WireEntry | null {
  if (!Array.isArray(fields)) return null;
  const [id, uid, incarnation, code, ageMs]: readonly unknown[] = fields;
  const state = typeof code === 'number' ? STATES[code] : undefined;
  if (!isId(id) || !isRaw(uid, UID_BYTES) || !isCount(incarnation) || !isFrom(ageMs, 0))
    return null;
  return state === undefined ? null : { id, uid: toHex(uid), incarnation, state, ageMs };
}
