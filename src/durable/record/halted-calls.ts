/**
 * A halt keeps the last good record, which shows a step that has just failed as still running. So
 * the envelope of a halted entity lists what is known about its calls beyond that record. The write
 * that resumes the entity drops the list. Without an entry, the outcome of a call is unknown.
 */
import { fieldsOf } from '../../fields.ts';

export interface HaltedCall {
  /** The actor ids from the root to the step or promise, joined by `/`. */
  readonly path: string;
  /**
   * The error with which this `atMostOnce` step has halted the entity. Null if the call is known to
   * have had no effect, so that any resumption may start it.
   */
  readonly error: string | null;
}

/**
 * Returns the list of calls to store with a new halt, or `known` itself if nothing changes. `added`
 * is the step whose error has caused the halt. If it has an entry already, that entry is kept,
 * because it holds the original error.
 *
 * Operators see only the cause of the latest halt. So the entry of a step that caused an earlier
 * halt, which lets `retry` repeat that step, is kept only if a confirmed `retry` has just ordered
 * its repetition (`wasRepeating`).
 */
export function callsAfterHalt(
  known: readonly HaltedCall[] | undefined,
  added: HaltedCall | null,
  wasRepeating: boolean,
): readonly HaltedCall[] | undefined {
  const calls = known ?? [];
  const isAdded = ({ path }: HaltedCall) => path === added?.path;
  const kept = calls.filter((call) => wasRepeating || call.error === null || isAdded(call));
  if (added && !kept.some(isAdded)) return [...kept, added];
  return kept.length === calls.length ? known : kept;
}

/** The paths of the `atMostOnce` steps that only a confirmed `retry` repeats. */
export function repeatedByRetry(calls: readonly HaltedCall[] = []): readonly string[] {
  return calls.filter(({ error }) => error !== null).map(({ path }) => path);
}

/** One attempt of a step. `id` is its path. */
export interface SeenCall {
  readonly id: string;
  /** Null if the record has no step at this path, as after a migration that renames it. */
  readonly key: string | null;
  readonly attempt: number;
}

/** The latest attempts of the steps at `paths`. */
export function callsAt(
  paths: readonly string[],
  steps: readonly { readonly id?: string; readonly key?: string; readonly attempt: number }[],
): readonly SeenCall[] {
  return paths.map((id) => {
    const { key = null, attempt = 0 } = steps.find((step) => step.id === id) ?? {};
    return { id, key, attempt };
  });
}

/** Whether `confirmed`, which another process may have sent, has each of the calls. */
export function areConfirmed(calls: readonly SeenCall[], confirmed: readonly unknown[]): boolean {
  const seen = confirmed.map(fieldsOf);
  return calls.every(({ id, key, attempt }) =>
    seen.some((each) => each.id === id && each.key === key && each.attempt === attempt),
  );
}
