/** Detects code that mutates a context, by comparing the encoded context before and after it. */
import { Writer } from '../../../wire/payload/writer.ts';
import { ANY_REFERENCE } from './outward.ts';

/**
 * The size limit for the check. A larger context is skipped, since each transition and action would
 * encode it twice.
 */
const WATCHED = { maxValues: 10_000, maxBytes: 262_144 };

const writer = new Writer(ANY_REFERENCE, true);

/** Returns a function that says whether the context has changed since this call. */
export function contextWatch(context: unknown): () => boolean {
  const before = bytesOf(context);
  return () => {
    const after = bytesOf(context);
    return before !== null && after !== null && !before.equals(after);
  };
}

function bytesOf(context: unknown): Buffer | null {
  writer.begin(0);
  try {
    return writer.stored(context, WATCHED) === null ? writer.finishCopy(0) : null;
  } catch {
    // A context that cannot be stored is reported when the record is written.
    return null;
  }
}
