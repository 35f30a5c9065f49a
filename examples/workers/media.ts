// These functions stand for the client of an image provider, and for a video encoder.
import { setTimeout as sleep } from 'node:timers/promises';

/** Every fiftieth photo is corrupt. */
export async function resize(file: string, key: string, signal: AbortSignal): Promise<void> {
  await sleep(500, undefined, { signal });
  if (/[05]0\.jpg$/.test(file)) throw new Error(`${file} has no JPEG header`);
  const request = { method: 'POST', headers: { 'idempotency-key': key }, signal };
  const { ok, status, headers } = await fetch(`${process.env.PROVIDER_URL}/${file}`, request);
  const retryAfterMs = Number(headers.get('retry-after')) * 1_000;
  if (!ok) throw Object.assign(new Error(`${status} from the image provider`), { retryAfterMs });
}

export function encodeScene(signal: AbortSignal): Promise<void> {
  return sleep(1_000, undefined, { signal });
}
