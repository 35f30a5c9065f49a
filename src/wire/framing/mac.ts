/** HMAC-SHA256, for records, handshake proofs and key derivation. */
import { createHmac, type Hmac, timingSafeEqual } from 'node:crypto';

export const MAC_BYTES = 32;

/** Begins a MAC. Add the message with `update`, and end it with `writeMac` or `verifiesMac`. */
export function beginMac(key: Uint8Array): Hmac {
  return createHmac('sha256', key);
}

/** The MAC of the concatenated parts. */
export function mac(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const hmac = beginMac(key);
  for (const part of parts) hmac.update(part);
  return new Uint8Array(hmac.digest());
}

/** Compares two MACs in constant time, so that timing does not reveal which byte differs. */
export function isSameMac(a: Uint8Array, b: Uint8Array): boolean {
  // `timingSafeEqual` throws for different lengths, and the peer chooses one of them.
  return a.length === b.length && timingSafeEqual(a, b);
}

/**
 * Ends a MAC, and writes it into `into` at `at`. The digest is taken as a string, because a new
 * Buffer for it would add about half to the time of a short record.
 */
export function writeMac(hmac: Hmac, into: Buffer, at: number): void {
  into.write(hmac.digest('binary'), at, 'binary');
}

/** Shared by all calls of `verifiesMac`, which is synchronous. */
const expected = Buffer.alloc(MAC_BYTES);

/** Ends a MAC, and compares it with a received one. */
export function verifiesMac(hmac: Hmac, received: Uint8Array): boolean {
  writeMac(hmac, expected, 0);
  return isSameMac(expected, received);
}
