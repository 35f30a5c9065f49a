/**
 * Optimistic concurrency for web requests. A request's access rules are checked against the
 * state of a room or an entity, and the request then carries that state as its expectation. The
 * owner runs the event only if the state still matches. So an event cannot run after another one
 * has changed the state that allowed it.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StateValue } from 'xstate';
import { fieldsOf } from '../../fields.ts';

/** Every field that is present must match the entity's current state. */
export interface Expected {
  /**
   * The expected generation id, which tells an entity from a deleted one with the same key. Null
   * means that the entity is expected not to exist.
   */
  readonly life?: string | null;
  /** The expected version of the kind's machine, on the node that runs the event. */
  readonly version?: number | string;
  readonly status?: string;
  readonly value?: StateValue;
  /** The expected values of some fields of the context. Other fields are not compared. */
  readonly context?: Readonly<Record<string, unknown>>;
  readonly wholeContext?: unknown;
}

/**
 * A precondition for an event. The value `false` never matches, so the event cannot run.
 *
 * The web handler passes `false` when its access rules deny a request. The request is still sent to
 * the entity, because it may be the retry of one that has already run. Such a retry gets the stored
 * reply.
 */
export type Expectation = Expected | false;

interface Actual {
  /** Null if the key has no room or entity. */
  readonly life: string | null;
  readonly version: number | string | undefined;
  readonly snapshot: unknown;
  /** Converts a part of the context into the form that readers get. */
  shown?(part: unknown): unknown;
}

/** Whether the current state matches `expected`. `bytesOf` encodes a value as a message. */
export function holds(
  expected: Expectation,
  actual: Actual,
  bytesOf: (part: unknown) => Uint8Array,
): boolean {
  const { version, shown = (part) => part } = actual;
  if (expected === false || (expected.version ?? version) !== version) return false;
  const { life, status, value, context, wholeContext } = expected;
  if (life !== undefined && life !== actual.life) return false;
  const snapshot = fieldsOf(actual.snapshot);
  // Compare the values in their serialised form, because that is what the caller has seen. Objects
  // with a different key order thus differ. That is intended, because the order may carry meaning,
  // such as the order of players.
  const isSame = (seen: unknown, present: unknown) =>
    seen === present || Buffer.compare(bytesOf(seen), bytesOf(shown(present))) === 0;
  try {
    return (
      (status === undefined || status === snapshot.status) &&
      (value === undefined || isDeepStrictEqual(value, snapshot.value)) &&
      (wholeContext === undefined || isSame(wholeContext, snapshot.context)) &&
      Object.entries(context ?? {}).every(([name, seen]) =>
        isSame(seen, fieldsOf(snapshot.context)[name]),
      )
    );
  } catch {
    // A value that cannot be encoded as a message cannot be what the caller saw.
    return false;
  }
}
