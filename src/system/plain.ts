/**
 * The date and randomness for machines in plain XState, which have no node to take them from.
 * Browsers load this file. Both are read at each call, so the fake timers of a test count.
 */

export function plainDate(): number {
  return Date.now();
}

/** 128 random bits as a hex string. */
export function plainKey(): string {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
