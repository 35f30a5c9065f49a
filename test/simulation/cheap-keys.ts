import type { Keys, Random } from '../../src/ports.ts';
import { systemKeys } from '../../src/system/keys.ts';

/**
 * A fast, insecure key exchange without elliptic curves, for runs without a secret. Both ends
 * derive the same 32 bytes, but any observer could derive them too.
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
