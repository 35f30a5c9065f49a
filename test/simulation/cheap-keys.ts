import type { Keys, Random } from '../../src/ports.ts';
import { systemKeys } from '../../src/system/keys.ts';

/**
 * Key exchange without elliptic curves, for runs without a secret: both ends derive the same 32
 * bytes, and so could any observer.
 */
export function cheapKeys(random: Random): Keys {
  return {
    pair: () => {
      const publicKey = random.bytes(32);
      return {
        publicKey,
        agree: (other) => other.map((byte, at) => byte ^ (publicKey[at] ?? 0)),
      };
    },
    stretch: systemKeys.stretch,
  };
}
