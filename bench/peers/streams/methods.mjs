// What every compared server streams.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

export const CHUNK_BYTES = 65_536;
const CHUNK = randomBytes(CHUNK_BYTES);

let generation = 0;

/** Ends the open streams after their next item. HTTP/2 servers limit the rate of cancellations. */
export function endStreams() {
  generation += 1;
}

export const tokenAt = (index) => ({ index, text: ' token' });

/** With `everyMs`, the offset keeps the tokens of different streams from being due together. */
export async function* tokens({ count, everyMs, offsetMs }) {
  const own = generation;
  for (let index = 0; index < count && own === generation; index += 1) {
    if (everyMs > 0) await sleep(everyMs - ((Date.now() - offsetMs) % everyMs));
    yield tokenAt(index);
  }
}

/** Each chunk is new, as when it is read from a file. Otherwise a queue would take no memory. */
export async function* chunks({ count }, wrap = (data) => data) {
  const own = generation;
  for (let index = 0; index < count && own === generation; index += 1)
    yield wrap(Buffer.from(CHUNK));
}
