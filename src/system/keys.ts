import {
  createHash,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  type KeyObject,
  scryptSync,
} from 'node:crypto';
import { fieldsOf } from '../fields.ts';
import type { KeyPair, Keys } from '../ports.ts';

const KEY_BYTES = 32;

/** The size of the cache of stretched secrets. A process has few, even during a rotation. */
const MAX_REMEMBERED = 32;

/**
 * Encodes the public key while generating the pair. A later export would lock the key, and a
 * garbage collection at that moment can hang the process.
 */
export const systemKeys: Keys = {
  pair: () => {
    // DER would take longer than making the pair.
    const { privateKey, publicKey }: { privateKey: KeyObject; publicKey: unknown } =
      generateKeyPairSync('x25519', { publicKeyEncoding: { format: 'jwk' } });
    const { x } = fieldsOf(publicKey);
    if (typeof x !== 'string') throw new TypeError('the public key is not encoded');
    return keyPair(privateKey, new Uint8Array(Buffer.from(x, 'base64url')));
  },
  stretch: rememberingStretch(),
};

/** The `KeyPair` of an X25519 private key. */
export function keyPair(
  privateKey: KeyObject,
  publicKey = rawPublicKey(createPublicKey(privateKey)),
): KeyPair {
  return {
    publicKey,
    agree: (otherPublicKey) => agree(privateKey, otherPublicKey),
  };
}

function rawPublicKey(publicKey: KeyObject): Uint8Array {
  // An export as DER takes three times as long.
  const { x = '' } = publicKey.export({ format: 'jwk' });
  return new Uint8Array(Buffer.from(x, 'base64url'));
}

function agree(privateKey: KeyObject, otherPublicKey: Uint8Array): Uint8Array | null {
  if (otherPublicKey.length !== KEY_BYTES) return null;
  try {
    // Import as JWK, since a flood calls this often: it takes 17 µs, and DER 140 µs.
    const x = Buffer.from(otherPublicKey).toString('base64url');
    const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x }, format: 'jwk' });
    const shared = diffieHellman({ privateKey, publicKey });
    // A point of small order makes the shared secret a constant (RFC 7748, section 6.1).
    return shared.every((byte) => byte === 0) ? null : new Uint8Array(shared);
  } catch {
    // The peer chose the key, and OpenSSL throws for points of small order.
    return null;
  }
}

function rememberingStretch(): Keys['stretch'] {
  const remembered = new Map<string, Uint8Array>();
  return (secret, clusterName) => {
    const key = fingerprint(secret, clusterName);
    const known = remembered.get(key);
    if (known) return known.slice();
    const stretched = stretch(secret, clusterName);
    const [oldest] = remembered.keys();
    if (remembered.size >= MAX_REMEMBERED && oldest !== undefined) remembered.delete(oldest);
    remembered.set(key, stretched);
    return stretched.slice();
  };
}

/** The cache key of a stretched secret. It is a hash, so that the cache holds no secret. */
function fingerprint(secret: Uint8Array, clusterName: string): string {
  return createHash('sha256')
    .update(`${secret.length}|`)
    .update(secret)
    .update(clusterName)
    .digest('hex');
}

function stretch(secret: Uint8Array, clusterName: string): Uint8Array {
  const salt = `chartmesh/1 psk|${clusterName}`;
  return new Uint8Array(scryptSync(secret, salt, KEY_BYTES, { N: 16_384, r: 8, p: 1 }));
}
