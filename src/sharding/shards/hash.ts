/**
 * The hash behind the shards of keys and the scores of nodes: BLAKE2b with a digest of 8 bytes,
 * read as one big-endian number. BLAKE2b hashes the digest length as well, so the digest differs
 * from the start of a longer digest, and the crypto module of Node.js cannot compute this hash.
 */
import { blake2b } from '@noble/hashes/blake2.js';
import { LRUCache } from 'lru-cache';
import {
  InvalidShardCountError,
  InvalidShardError,
  UnhashableTextError,
} from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';

/** The highest count in 32 bits. */
export const MAX_SHARDS = 2 ** 32 - 1;

/** Up to this count, doubles give the exact remainder of 64 bits, ten times as fast as BigInt. */
const MAX_EXACT = 2 ** 21;

const DIGEST_BYTES = 8;

// Cloning an initialised hash takes half the time of creating one.
const FRESH = blake2b.create({ dkLen: DIGEST_BYTES });
const SCRATCH = FRESH.clone();
const DIGEST = new Uint8Array(DIGEST_BYTES);
const WORDS = new DataView(DIGEST.buffer);

/** 64 bits as two halves. */
export interface Hash64 {
  readonly high: number;
  readonly low: number;
}

export function hash64(bytes: Uint8Array): Hash64 {
  FRESH._cloneInto(SCRATCH).update(bytes).digestInto(DIGEST);
  return { high: WORDS.getUint32(0), low: WORDS.getUint32(4) };
}

/**
 * The shard of a key, or 0 if there are no shards. Every node, in any language, gets the same
 * result. Strings are not normalised: `é` as one code point and as two code points are different
 * keys.
 *
 * The hash is BLAKE2b with an 8-byte digest.
 *
 * @throws UnhashableTextError, InvalidShardCountError
 */
export function shardFromString(key: string, numShards: number, seed = ''): number {
  checkText('key', key);
  checkPart('seed', seed);
  checkShardCount(numShards);
  if (numShards === 0) return 0;
  return remainder(hash64(Buffer.from(seededText(seed, key))), numShards);
}

export function remainder({ high, low }: Hash64, numShards: number): number {
  if (numShards <= MAX_EXACT) return ((high % numShards) * 2 ** 32 + low) % numShards;
  return Number(((BigInt(high) << 32n) | BigInt(low)) % BigInt(numShards));
}

/** @throws InvalidShardCountError */
export function checkShardCount(numShards: number, max = MAX_SHARDS): void {
  if (Number.isInteger(numShards) && numShards >= 0 && numShards <= max) return;
  throw new InvalidShardCountError(numShards, max);
}

/** Joins the parts with a separator. An empty seed adds neither text nor separator. */
export function seededText(seed: string, text: string): string {
  return seed === '' ? text : `${seed}\0${text}`;
}

/** Checks a shard when the number of shards is unknown. @throws InvalidShardError */
export function checkShard(shard: number): void {
  if (Number.isInteger(shard) && shard >= 0 && shard < MAX_SHARDS) return;
  throw new InvalidShardError(shard, MAX_SHARDS);
}

/**
 * Validates a seed or a node id. It must not contain NUL, which separates the hashed parts, because
 * two different pairs of seed and node id could then give the same bytes.
 *
 * @throws UnhashableTextError
 */
export function checkPart(what: 'seed' | 'node id', text: string): void {
  checkText(what, text);
  if (text.includes('\0')) throw new UnhashableTextError(what, text, 'holds a NUL');
}

/** Well-formed text has the same bytes in every encoder. @throws UnhashableTextError */
function checkText(what: 'key' | 'seed' | 'node id', text: unknown): void {
  if (typeof text !== 'string') throw new UnhashableTextError(what, text, 'is not a string');
  if (text.isWellFormed()) return;
  const reason = 'holds half of a surrogate pair, which has no encoding';
  throw new UnhashableTextError(what, text, reason);
}

/** Finds the shards of keys, and caches the recently used keys. */
export class KeyShards {
  readonly #numShards: number;
  readonly #seed: string;
  /** The cache of shards by key. Created on first use, since it allocates about 200 kB at once. */
  #known: LRUCache<string, number> | null = null;

  constructor(numShards: number, seed: string) {
    this.#numShards = numShards;
    this.#seed = seed;
  }

  /** @throws UnhashableTextError */
  shardOf(key: string): number {
    this.#known ??= new LRUCache({ max: SHARDING.maxKnownKeys });
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const shard = shardFromString(key, this.#numShards, this.#seed);
    if (key.length <= SHARDING.maxKnownKeyLength) this.#known.set(key, shard);
    return shard;
  }
}
