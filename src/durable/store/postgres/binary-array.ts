/**
 * Encodes array parameters in PostgreSQL's binary format. In the text format, a body of 100 KB
 * would take 200 KB of hex digits, which the client would have to encode and the server to parse.
 */
const INT8 = 20;
const TEXT = 25;
const BYTEA = 17;

const HEADER_BYTES = 20;
const LENGTH_BYTES = 4;
const INT8_BYTES = 8;
const NULL_LENGTH = -1;
const TWO_32 = 2 ** 32;

/** Encodes a `bigint[]` parameter. The values must be safe integers. */
export function int8Array(values: readonly (number | null)[]): Buffer {
  const size = values.reduce<number>((sum, value) => sum + (value === null ? 0 : INT8_BYTES), 0);
  const buffer = allocate(INT8, values, size);
  let at = HEADER_BYTES;
  for (const value of values) {
    at = buffer.writeInt32BE(value === null ? NULL_LENGTH : INT8_BYTES, at);
    if (value === null) continue;
    // Write two 32-bit halves, to avoid allocating a `BigInt` for each number.
    at = buffer.writeInt32BE(Math.floor(value / TWO_32), at);
    at = buffer.writeInt32BE(value | 0, at);
  }
  return buffer;
}

/** Encodes a `text[]` parameter. */
export function textArray(values: readonly (string | null)[]): Buffer {
  const lengths = values.map((text) => (text === null ? NULL_LENGTH : Buffer.byteLength(text)));
  const buffer = allocate(TEXT, values, lengths.reduce(plusLength, 0));
  let at = HEADER_BYTES;
  values.forEach((text, index) => {
    at = buffer.writeInt32BE(lengths[index] ?? NULL_LENGTH, at);
    if (text !== null) at += buffer.write(text, at);
  });
  return buffer;
}

/** Encodes a `bytea[]` parameter. */
export function bytesArray(values: readonly (Uint8Array | null)[]): Buffer {
  const size = values.reduce((sum, bytes) => plusLength(sum, bytes?.length ?? 0), 0);
  const buffer = allocate(BYTEA, values, size);
  let at = HEADER_BYTES;
  for (const bytes of values) {
    at = buffer.writeInt32BE(bytes?.length ?? NULL_LENGTH, at);
    if (bytes === null) continue;
    buffer.set(bytes, at);
    at += bytes.length;
  }
  return buffer;
}

function plusLength(sum: number, length: number): number {
  return sum + Math.max(0, length);
}

/**
 * Allocates the buffer and writes the array header. `size` is the total bytes of the values,
 * without their length prefixes.
 */
function allocate(type: number, values: readonly unknown[], size: number): Buffer {
  const buffer = Buffer.allocUnsafe(HEADER_BYTES + LENGTH_BYTES * values.length + size);
  // Header fields: dimension count, has-nulls flag, element type OID, length, lower bound.
  const header = [1, values.includes(null) ? 1 : 0, type, values.length, 1];
  let at = 0;
  for (const word of header) at = buffer.writeInt32BE(word, at);
  return buffer;
}
