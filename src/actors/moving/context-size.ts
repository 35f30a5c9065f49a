/**
 * XState persists a context by visiting it as a tree, without a bound. If its parts are shared, as
 * in a history of earlier contexts, that takes exponential time. So the values are counted first.
 */
import { type AnyActorRef, isMachineSnapshot } from 'xstate';
import { NotSerializableError } from '../../errors/actors.ts';
import { isError } from '../../errors/short-text.ts';
import { MOVES } from '../../limits/moves.ts';

/**
 * The maximum depth of this count. It is far above the codec's limit, so that a value that is
 * merely too deep reaches the codec, whose error says where.
 */
const MAX_DEPTH = 1_000;
/**
 * The fields of an error count less, because they are not sent. A context may therefore hold a
 * large error in several places, while exponential growth is still stopped.
 */
const ERROR_WEIGHT = 1 / 16;

/**
 * Counts the values that XState would visit more than once. Other values take only linear time, and
 * may never be sent: the codec drops the custom fields of an error, for example. So it is left to
 * the codec to refuse too many of those. Binary data outside errors is counted too, because XState
 * visits each byte. A `Walk` would copy each container, and would skip the inherited fields that
 * XState visits.
 *
 * @throws NotSerializableError, or RangeError for a cycle
 */
export function checkContextSize(actors: Iterable<AnyActorRef>, maxBytes: number): void {
  const limit = Math.min(maxBytes, MOVES.maxBinaryBytes);
  const seen = new Set<object>();
  let repeats = 0;
  let bytes = 0;
  const count = (value: unknown, depth: number, isRepeated: boolean, isInError: boolean): void => {
    const weight = isInError ? ERROR_WEIGHT : 1;
    if (isRepeated) repeats += weight;
    if (repeats > MOVES.maxStateValues)
      throw new NotSerializableError('', `holds more than ${MOVES.maxStateValues} values`);
    if (typeof value !== 'object' || value === null || isActor(value)) return;
    if (depth > MAX_DEPTH) throw new RangeError('its context contains a cycle, or is too deep');
    const wasSeen = seen.has(value);
    seen.add(value);
    if (ArrayBuffer.isView(value)) {
      if (wasSeen || !isInError) bytes += weight * value.byteLength;
      if (bytes > limit) throw new NotSerializableError('', `is larger than ${limit} bytes`);
      return;
    }
    const hasError = isInError || isError(value);
    // `Object.values` skips the holes of a sparse array, as XState does.
    if (Array.isArray(value))
      for (const item of Object.values(value)) count(item, depth + 1, wasSeen, hasError);
    else for (const name in value) count(Reflect.get(value, name), depth + 1, wasSeen, hasError);
  };
  for (const actor of actors) {
    const snapshot = actor.getSnapshot();
    if (isMachineSnapshot(snapshot)) count(snapshot.context, 0, false, false);
  }
}

/** XState replaces such an object by its id. */
function isActor(value: object): boolean {
  return 'sessionId' in value && 'send' in value && 'ref' in value;
}
