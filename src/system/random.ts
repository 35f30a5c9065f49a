import { randomFillSync } from 'node:crypto';
import type { Random } from '../ports.ts';

// Captured at import, since tests mock Math.random.
const float = Math.random;

/** Random bytes are drawn in bulk, since 16 bytes take as long as thousands. */
const POOL_BYTES = 4_096;

const pool = new Uint8Array(POOL_BYTES);
let used = POOL_BYTES;

/** `bytes` is safe for keys and nonces; `float` is only for jitter and choices. */
export const systemRandom: Random = {
  bytes: (length) => {
    if (length > POOL_BYTES) return randomFillSync(new Uint8Array(length));
    if (used + length > POOL_BYTES) {
      randomFillSync(pool);
      used = 0;
    }
    const taken = pool.slice(used, used + length);
    // Zero the used bytes, so that no copy of a key stays in the pool.
    pool.fill(0, used, used + length);
    used += length;
    return taken;
  },
  float: () => float(),
};
