/**
 * Detects code that mutates a machine's context in place. The context is encoded before and after
 * that code runs, and the bytes are compared.
 */
import { Writer } from '../../../codec/writer.ts';
import { ANY_REFERENCE } from './outward.ts';

/**
 * Contexts above this size are not checked for mutations. The check encodes the context twice for
 * each transition and action, which would be too slow for them.
 */
const WATCHED = { maxValues: 10_000, maxBytes: 262_144 };

/**
 * How many runs of each action or event type a process checks. The first run alone could miss a
 * mutation, as when it sets a field to the value that it has already.
 */
const WATCHED_RUNS = 10;
/** Event types can contain ids, so their number needs a bound. */
const WATCHED_NAMES = 1_000;

const writer = new Writer(ANY_REFERENCE, true);

/** Returns a function that counts a run under a name, and says whether to check that run. */
export function firstRuns(): (name: string | undefined) => boolean {
  const counts = new Map<string | undefined, number>();
  return (name) => {
    const runs = counts.get(name) ?? (counts.size < WATCHED_NAMES ? 0 : WATCHED_RUNS);
    if (runs < WATCHED_RUNS) counts.set(name, runs + 1);
    return runs < WATCHED_RUNS;
  };
}

/**
 * Encodes the context now, and returns a function that says whether that same object has been
 * mutated since.
 */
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
    // The context cannot be encoded, so skip the check. Writing the record reports that error.
    return null;
  }
}
