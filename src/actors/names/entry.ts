/** An entry of the directory: an actor has a name, or is in a group. */
import { FIXED } from '../../limits.ts';
import { chunked } from '../../membership/chunks.ts';

export interface NameEntry {
  /** `local` is a name of scope 'node', which is not sent to other nodes. */
  readonly kind: 'name' | 'local' | 'member';
  /** The name of the actor, or of the group. */
  readonly name: string;
  readonly number: number;
  /** The time when the actor got the name. 0 for the other kinds. */
  readonly stamp: number;
}

/** An entry is new, or is removed. */
export interface Change {
  readonly entry: NameEntry;
  readonly isPresent: boolean;
}

/** An upper bound for the bytes of an entry besides its name: numbers, flags and string headers. */
const ENTRY_OVERHEAD_BYTES = 40;

/** The key of an entry within its node: a name has one actor, and an actor joins a group once. */
export function keyOf({ kind, name, number }: NameEntry): string {
  return kind === 'member' ? `${kind} ${number} ${name}` : `${kind} ${name}`;
}

export function isActorName(value: unknown): value is string {
  return (
    typeof value === 'string' &&
    value !== '' &&
    // A quick check, before the bytes are counted.
    value.length <= FIXED.maxActorNameBytes &&
    Buffer.byteLength(value) <= FIXED.maxActorNameBytes &&
    value.isWellFormed()
  );
}

export function writeChange({ entry, isPresent }: Change): readonly unknown[] {
  return [entry.kind, isPresent, entry.name, entry.number, entry.stamp];
}

/** An upper bound for the encoded size of a change to the entry. */
export function changeBytes({ name }: NameEntry): number {
  return Buffer.byteLength(name) + ENTRY_OVERHEAD_BYTES;
}

/** The chunk size for long lists and notices, so that other messages can pass between chunks. */
export function pieceBytes(maxMessageBytes: number): number {
  return Math.min(16_384, maxMessageBytes / 2);
}

export function chunksOf(changes: Iterable<Change>, maxBytes: number): Iterable<readonly Change[]> {
  return chunked(changes, ({ entry }) => changeBytes(entry), maxBytes);
}

/** Decodes a change. Returns null if it is malformed, or about a name of scope 'node'. */
export function readChange(wire: unknown): Change | null {
  const [kind, isPresent, name, number, stamp]: readonly unknown[] = Array.isArray(wire)
    ? wire
    : [];
  if (kind !== 'name' && kind !== 'member') return null;
  if (typeof isPresent !== 'boolean' || !isActorName(name)) return null;
  if (!isWhole(number) || !isWhole(stamp)) return null;
  // Actor 0 is the system actor of the node, and has no names.
  return number === 0 ? null : { entry: { kind, name, number, stamp }, isPresent };
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value) && typeof value === 'number' && value >= 0;
}
