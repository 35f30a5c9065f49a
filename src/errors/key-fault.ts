import { preview } from '../errors.ts';
import { DURABLE } from '../limits/durable.ts';

const { maxKeyBytes } = DURABLE;

/** Explains why the value is not a valid key or idempotency key; null if it is valid. */
export function keyFault(value: unknown): string | null {
  const isText = typeof value === 'string' && value !== '' && value.isWellFormed();
  if (isText && !value.includes('\0') && Buffer.byteLength(value) <= maxKeyBytes) return null;
  const rule = `must be a string of 1 to ${maxKeyBytes} bytes, without NUL or unpaired surrogates`;
  const advice = typeof value === 'number' ? `: write String(${value})` : '';
  return `${rule}, got ${preview(value)}${advice}`;
}
