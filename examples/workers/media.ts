// These functions stand for an image library and a video encoder. They only take time.
import { setTimeout as sleep } from 'node:timers/promises';

/** Every fiftieth photo is corrupt. */
export async function resize(file: string, signal: AbortSignal): Promise<void> {
  await sleep(500, undefined, { signal });
  if (/[05]0\.jpg$/.test(file)) throw new Error(`${file} has no JPEG header`);
}

export function encodeScene(signal: AbortSignal): Promise<void> {
  return sleep(1_000, undefined, { signal });
}
