/** The browser's clock and random source. */

/** Differences below this are network delays, and correcting them would make ages jitter. */
const MAX_SKEW_MS = 1_000;

let skewMs = 0;
let frozenAt: number | null = null;

/**
 * The current time by the server's clock. It stands still while polls fail, because the displayed
 * ages could then be wrong.
 */
export function now(): number {
  return (frozenAt ?? Date.now()) - skewMs;
}

export function synchronize(handlerNow: number): void {
  const skew = Date.now() - handlerNow;
  if (Math.abs(skew - skewMs) > MAX_SKEW_MS) skewMs = skew;
  frozenAt = null;
}

export function freeze(): void {
  frozenAt ??= Date.now();
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => globalThis.setTimeout(resolve, ms));
}

/** `crypto.randomUUID` is missing on pages without HTTPS. */
export function newIdempotencyKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
