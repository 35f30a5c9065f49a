/**
 * Copies byte strings out of a chunk. Each gets its own buffer, so that a receiver may keep or
 * transfer it without affecting another message.
 */

/** Up to this length, a JavaScript loop copies faster than a native call. */
const SHORT_BYTES = 32;
/** From this size on, zeroing a buffer takes longer than allocating it. */
const LARGE_BYTES = 2_048;

export function copyOf(source: Buffer, from: number, length: number): Uint8Array {
  const copy = unfilledBytes(length);
  if (length > SHORT_BYTES) source.copy(copy, 0, from, from + length);
  else for (let i = 0; i < length; i += 1) copy[i] = source[from + i] ?? 0;
  return copy;
}

/**
 * Allocates a buffer that may be uninitialised, because zeroing a large one takes as long as a
 * copy. The caller must overwrite all of it, or old data of this process would leak.
 */
export function unfilledBytes(length: number): Uint8Array {
  if (length < LARGE_BYTES) return new Uint8Array(length);
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/**
 * Returns a copy if the bytes are a small part of a large buffer, so that keeping them does not
 * prevent the garbage collection of the whole buffer.
 */
export function kept(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 2 * bytes.length ? new Uint8Array(bytes) : bytes;
}

/** Turns bytes that this node has just allocated into a `Buffer`, if `isBuffer` is true. */
export function withClass(bytes: Uint8Array, isBuffer: boolean): Uint8Array {
  return isBuffer ? Object.setPrototypeOf(bytes, Buffer.prototype) : bytes;
}

/** A copy with the same class. `Buffer.from` would share the memory of a pool. */
export function copyOfBytes(bytes: Uint8Array): Uint8Array {
  return withClass(new Uint8Array(bytes), Buffer.isBuffer(bytes));
}
