/** The backoff after this many consecutive store failures. It doubles from 25 ms up to 800 ms. */
export function backoffMs(failures: number): number {
  return 25 * 2 ** Math.min(failures, 5);
}
