/**
 * Copies byte strings out of a chunk. Each gets memory of its own, so that a receiver may keep or
 * transfer it without touching another message.
 */

/** A loop copies fewer bytes faster than a call of the system does. */
const SHORT_BYTES = 32;
/** From this size on, zeroing takes longer than getting the memory. */
const LARGE_BYTES = 2_048;

export function copyOf(source: Buffer, from: number, length: number): Uint8Array {
  const copy = unfilledBytes(length);
  if (length > SHORT_BYTES) source.copy(copy, 0, from, from + length);
  else for (let i = 0; i < length; i += 1) copy[i] = source[from + i] ?? 0;
  return copy;
}

/**
 * New memory of its own. The caller overwrites all of it: it may hold old bytes of this process,
 * because zeroing large memory takes as long as a copy.
 */
export function unfilledBytes(length: number): Uint8Array {
  if (length < LARGE_BYTES) return new Uint8Array(length);
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/** Copies a small part of a large array, so that keeping the part does not hold the whole. */
export function kept(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 2 * bytes.length ? new Uint8Array(bytes) : bytes;
}
