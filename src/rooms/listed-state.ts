/**
 * Encodes a room's state for `list`. A state that is too large or cannot be serialized is listed
 * without the offending fields, so that it neither fails the whole page nor makes the room look
 * deleted.
 */
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { ROOMS } from '../limits/rooms.ts';
import { SHARDING } from '../limits/sharding.ts';
import { FIXED } from '../limits.ts';
import type { Room } from './room.ts';
import type { RoomCodec } from './room-codec.ts';

/**
 * The rooms whose omitted fields have been warned of. Each room causes only one warning, since an
 * application may list its rooms every second.
 */
const reported = new WeakSet<Room>();

export function listedState(room: Room): Uint8Array {
  const { key, state, host, carrier } = room;
  const maxBytes = SHARDING.maxPayloadBytes - ROOMS.pageOverheadBytes - Buffer.byteLength(key);
  try {
    return host.codec.writeState(state, maxBytes);
  } catch (error) {
    const { kept, omitted } = sendablePart(fieldsOf(state), host.codec, maxBytes);
    if (!reported.has(room)) {
      const more = omitted.length > 1 ? ` and ${omitted.length - 1} more fields` : '';
      const problem = `is listed without ${preview(omitted[0] ?? 'the class of its context')}${more}. Keep only data in a room, and at most ${FIXED.maxPayloadValues} values`;
      carrier.warn(key, 'CHARTMESH_FIELDS_OMITTED', problem, error);
      reported.add(room);
    }
    return host.codec.writeState(kept);
  }
}

/** Keeps each field of the context, and then the output, if it can be sent and still fits. */
function sendablePart(
  { context, output, ...rest }: Readonly<Record<string, unknown>>,
  codec: RoomCodec,
  maxBytes: number,
) {
  let bytesLeft = maxBytes;
  let valuesLeft: number = FIXED.maxPayloadValues;
  const omitted: string[] = [];
  function take<T>(path: string, read: () => T): T | undefined {
    try {
      const part = read();
      const { length } = codec.writeState(part, bytesLeft);
      if (codec.valueCount <= valuesLeft) {
        bytesLeft -= length;
        valuesLeft -= codec.valueCount;
        return part;
      }
    } catch {
      // The caller reports the error of the whole state.
    }
    omitted.push(path);
    return undefined;
  }
  const kept = { ...rest, context: {} };
  take('value', () => kept);
  const fields = fieldsOf(context);
  for (const name of Object.keys(fields)) {
    const part = take(`context.${name}`, () => ({ context: { [name]: fields[name] } }));
    Object.assign(kept.context, part?.context);
  }
  if (output !== undefined)
    Object.assign(
      kept,
      take('output', () => ({ output })),
    );
  return { kept, omitted };
}
