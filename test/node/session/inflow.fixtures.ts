import { Reader } from '../../../src/codec/reader.ts';
import { Writer } from '../../../src/codec/writer.ts';
import type { Inflow } from '../../../src/node/session/inflow.ts';
import type { Bytes } from '../../../src/ports.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';

const PART_BYTES = 65_536;
const nobody = { toParts: () => null, fromParts: () => undefined };
export const counting = (length: number) => new Uint8Array(length).map((_, at) => at % 251);

export function written(value: unknown): Uint8Array {
  const writer = new Writer(nobody);
  writer.begin(0);
  writer.payload(value);
  return writer.finish(0);
}

/** Delivers the parts as a link does: in one buffer, which changes after each call. */
export function flow<T>(inflow: Inflow, message: Uint8Array, read: (whole: Bytes) => T) {
  const buffer = new Uint8Array(PART_BYTES);
  for (let at = 0; ; at += PART_BYTES) {
    const part = message.subarray(at, at + PART_BYTES);
    const isLast = at + PART_BYTES >= message.length;
    buffer.set(part);
    const result = inflow.take(
      isLast ? FRAME.last : FRAME.part,
      buffer.subarray(0, part.length),
      read,
    );
    buffer.fill(0xee);
    if (isLast || result !== null) return result;
  }
}

export function valueIn(whole: Bytes): unknown {
  const reader = new Reader(nobody, () => 0);
  reader.begin(whole);
  return reader.value();
}
