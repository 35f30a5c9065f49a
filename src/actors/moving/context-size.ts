/**
 * XState persists a context by visiting it as a tree, without a bound. If its parts are shared, as
 * in a history of earlier contexts, that takes exponential time. So the values are counted first.
 */
import { type AnyActorRef, isMachineSnapshot } from 'xstate';
import { NotSerializableError } from '../../errors/actors.ts';
import { MOVES } from '../../limits/moves.ts';

/**
 * The maximum depth of this count. It is far above the codec's limit, so that a value that is
 * merely too deep reaches the codec, whose error says where.
 */
const MAX_DEPTH = 1_000;

/**
 * Counts what XState visits. That includes the custom fields of an error, which the codec drops. A
 * `Walk` would copy each container, and would skip the inherited fields that XState visits.
 *
 * @throws NotSerializableError, or RangeError for a cycle
 */
export function checkContextSize(actors: Iterable<AnyActorRef>, maxBytes: number): void {
  let values = 0;
  let bytes = 0;
  const count = (value: unknown, depth: number): void => {
    values += 1;
    if (values > MOVES.maxStateValues)
      throw new NotSerializableError('', `holds more than ${MOVES.maxStateValues} values`);
    if (typeof value !== 'object' || value === null || isActor(value)) return;
    if (depth > MAX_DEPTH) throw new RangeError('its context contains a cycle, or is too deep');
    if (ArrayBuffer.isView(value)) {
      bytes += value.byteLength;
      if (bytes > maxBytes) throw new NotSerializableError('', `is larger than ${maxBytes} bytes`);
    } else if (Array.isArray(value)) for (const item of value) count(item, depth + 1);
    else for (const name in value) count(Reflect.get(value, name), depth + 1);
  };
  for (const actor of actors) {
    const snapshot = actor.getSnapshot();
    if (isMachineSnapshot(snapshot)) count(snapshot.context, 0);
  }
}

/** XState replaces such an object by its id. */
function isActor(value: object): boolean {
  return 'sessionId' in value && 'send' in value && 'ref' in value;
}
