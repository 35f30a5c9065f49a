/** Keeps the idempotency keys that the application gets valid as the value of an HTTP header. */
import { hash64 } from '../../../sharding/shards/hash.ts';

/** Many providers accept 255 characters. The rest is left for a prefix or a suffix. */
const FITTING_KEY = /^[!-~][ -~]{0,199}$/;
const FITTING_KIND = /^[!-~][ -~]{0,99}$/;

/**
 * Takes a new key of the form `kind/key/generation#counter`. Unless it is short, printable ASCII,
 * the entity's key in it is replaced by a hash, and so is a kind's name that does not fit.
 *
 * Never apply it to a stored key, which a provider may have seen, or to the key of a `runEntity`,
 * from which the child's key is derived.
 */
export function headerKey(key: string): string {
  if (FITTING_KEY.test(key)) return key;
  const [first, last] = [key.indexOf('/'), key.lastIndexOf('/')];
  const kind = key.slice(0, first);
  const start = FITTING_KIND.test(kind) ? kind : hashOf(kind);
  return `${start}/${hashOf(key.slice(first + 1, last))}${key.slice(last)}`;
}

function hashOf(text: string): string {
  const { high, low } = hash64(Buffer.from(text));
  return [high, low].map((half) => half.toString(16).padStart(8, '0')).join('');
}
