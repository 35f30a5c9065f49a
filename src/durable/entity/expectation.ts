/**
 * Optimistic concurrency: the state that a caller saw when it decided to send its event. The entity
 * checks it atomically with the event, so no other event can revoke a permission between the check
 * and its use.
 */
import type { StateValue } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import type { Execution } from '../executor/execution.ts';
import { eventHash } from '../record/event-hash.ts';
import type { RecordCodec } from '../record/record-codec.ts';

/** Every field that is present must match the entity's current state. */
export interface Expected {
  /**
   * The generation id, which differs from that of a deleted entity with the same key. Null expects
   * that the entity does not exist.
   */
  readonly life?: string | null;
  /** The kind's version on the node that runs the event. */
  readonly version?: number;
  readonly status?: string;
  readonly value?: StateValue;
  /** Only the listed fields of the context are compared. */
  readonly context?: Readonly<Record<string, unknown>>;
  readonly wholeContext?: unknown;
}

/**
 * A precondition for an event. `false` never matches, so the event cannot run, and the caller can
 * only get the reply that is stored for its idempotency key.
 */
export type Expectation = Expected | false;

/** Whether the entity matches `expected`. `execution` is null if the entity does not exist. */
export function holds(
  expected: Expectation,
  execution: Execution | null,
  version: number,
  codec: RecordCodec,
): boolean {
  if (expected === false || (expected.version ?? version) !== version) return false;
  const { life, status, value, context, wholeContext } = expected;
  if (life !== undefined && life !== (execution?.life ?? null)) return false;
  const snapshot = fieldsOf(execution?.root.getSnapshot());
  // Encode the expected and the current value as messages, the form in which the caller saw the
  // state, and compare the bytes. Key order matters in a context, where it may carry meaning, such
  // as the order of players.
  const bytesOf = (part: unknown) => codec.writeAsMessage(part);
  const isSame = (seen: unknown, present: unknown) =>
    seen === present || Buffer.compare(bytesOf(seen), bytesOf(execution?.shown(present))) === 0;
  try {
    return (
      (status === undefined || status === snapshot.status) &&
      (value === undefined || eventHash([value], codec) === eventHash([snapshot.value], codec)) &&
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
