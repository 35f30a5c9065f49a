/**
 * Reads and decodes text from files and standard input, in the encodings that editors and shells
 * produce.
 */
import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, readSync } from 'node:fs';
import { thrownText } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { UsageError } from './failures.ts';

/** Far more than a message holds. A huge file or an endless pipe must not fill the memory. */
const MAX_INPUT_BYTES = 64 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

/** Standard input. */
export interface Input extends AsyncIterable<Uint8Array | string> {
  readonly isTTY?: boolean | undefined;
}

/**
 * Reads in chunks, since a named pipe or a device has no size.
 *
 * @throws UsageError
 */
export function readBytes(path: string): Buffer {
  const chunks: Buffer[] = [];
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    const chunk = Buffer.alloc(CHUNK_BYTES);
    for (let size = 0; size <= MAX_INPUT_BYTES; ) {
      const length = readSync(file, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      size += length;
    }
  } catch (error) {
    throw new UsageError(thrownText(error));
  } finally {
    if (file !== undefined) closeSync(file);
  }
  throw new UsageError(`the file ${preview(path)} has more than ${MAX_INPUT_BYTES} bytes`);
}

/**
 * Decodes UTF-8 or UTF-16, and removes the byte order mark. In Windows PowerShell, `>` writes
 * UTF-16, always with such a mark.
 */
export function decoded(bytes: Buffer): string {
  const mark = bytes.length % 2 === 0 ? bytes.toString('hex', 0, 2) : '';
  if (mark === 'fffe') return bytes.toString('utf16le', 2);
  if (mark === 'feff') return Buffer.from(bytes).swap16().toString('utf16le', 2);
  return bytes.toString().replace(/^\ufeff/, '');
}

/**
 * Like `decoded`, but refuses bytes that it would garble.
 *
 * @throws UsageError
 */
export function decodedWhole(bytes: Buffer, source: string): string {
  const text = decoded(bytes);
  const isUtf16 = bytes.length % 2 === 0 && /^(fffe|feff)/.test(bytes.toString('hex', 0, 2));
  if (isUtf16 || isUtf8(bytes)) return text;
  throw new UsageError(
    `${source} is not encoded as UTF-8, nor as UTF-16 with a byte order mark`,
    'Save it as UTF-8. Editors on Windows call their legacy encoding "ANSI".',
  );
}

/**
 * Reads to the end of the input.
 *
 * @throws UsageError
 */
export async function readAll(input: Input | undefined): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of input ?? []) {
    chunks.push(Buffer.from(chunk));
    size += Buffer.byteLength(chunk);
    if (size > MAX_INPUT_BYTES) {
      throw new UsageError(`standard input has more than ${MAX_INPUT_BYTES} bytes`);
    }
  }
  return Buffer.concat(chunks);
}

/** A terminal hands over one line at a time. Empty at the end of the input. */
export async function readLine(input: Input): Promise<string> {
  for await (const chunk of input) return Buffer.from(chunk).toString().trim();
  return '';
}
