/**
 * Reads and decodes text from files and standard input, in the encodings that editors and shells
 * produce.
 */
import { createReadStream } from 'node:fs';
import { thrownText } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { UsageError } from './failures.ts';

/** Far more than a message holds. A huge file or an endless pipe must not fill the memory. */
const MAX_INPUT_BYTES = 64 * 1024 * 1024;

/** Standard input. */
export interface Input extends AsyncIterable<Uint8Array | string> {
  readonly isTTY?: boolean | undefined;
}

/** @throws UsageError */
export function readBytes(path: string): Promise<Buffer> {
  return readAll(createReadStream(path), `the file ${preview(path)}`);
}

/** Reads to the end of the input, which `source` names in errors. @throws UsageError */
export async function readAll(input: Input | undefined, source: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of input ?? []) {
      chunks.push(Buffer.from(chunk));
      size += Buffer.byteLength(chunk);
      if (size > MAX_INPUT_BYTES) break;
    }
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
  if (size <= MAX_INPUT_BYTES) return Buffer.concat(chunks);
  throw new UsageError(`${source} has more than ${MAX_INPUT_BYTES} bytes`);
}

/**
 * Decodes UTF-8 or UTF-16, and removes the byte order mark. Returns null for bytes that are
 * neither. In Windows PowerShell, `>` writes UTF-16, always with such a mark.
 */
export function decoded(bytes: Buffer): string | null {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** A terminal hands over one line at a time. Empty at the end of the input. */
export async function readLine(input: Input): Promise<string> {
  for await (const chunk of input) return Buffer.from(chunk).toString().trim();
  return '';
}
