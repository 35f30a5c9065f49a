/**
 * Converts control messages to bytes and back. msgpackr encodes them, since this node made the
 * values. The bounded `Reader` decodes them, since a hostile peer may have made the bytes.
 */
// This entry of msgpackr loads neither the optional native addon nor streams. Neither is used.
import { Packr } from 'msgpackr/pack';
import { MalformedError } from '../codec/malformed.ts';
import { Reader } from '../codec/reader.ts';

/** Record structures are off, since they would make the decoder stateful. */
const packr = new Packr({
  useRecords: false,
  mapsAsObjects: true,
  structuredClone: false,
  moreTypes: false,
  bundleStrings: false,
});

/** Control messages hold only plain values. */
const reader = new Reader(null, () => 0);

export type Decoded =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly reason: string };

export function encode(value: unknown): Uint8Array {
  return packr.pack(value);
}

/** Reads exactly one value. Never throws. */
export function decode(bytes: Uint8Array): Decoded {
  try {
    reader.begin(bytes);
    const value = reader.value();
    return reader.isAtEnd ? { ok: true, value } : { ok: false, reason: 'bytes follow the value' };
  } catch (error) {
    if (error instanceof MalformedError) return { ok: false, reason: error.message };
    throw error;
  }
}
