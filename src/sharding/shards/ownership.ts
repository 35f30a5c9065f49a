/**
 * Rendezvous hashing: the node with the highest score owns a shard. The same nodes, number of
 * shards and seed give the same owners. A join or leave moves no shard between the remaining nodes.
 */
import { InvalidShardingOptionError } from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';
import { checkPart, checkShardCount, type Hash64, hash64, seededText } from './hash.ts';

/**
 * The owner of a shard, or undefined if there are no nodes.
 *
 * It uses rendezvous hashing with BLAKE2b and an 8-byte digest, so every process computes the same
 * owner from the same nodes.
 *
 * @throws UnhashableTextError, InvalidShardingOptionError
 */
export function ownerOfShard(
  shard: number,
  nodeIds: readonly string[],
  seed = '',
): string | undefined {
  checkPart('seed', seed);
  checkList(nodeIds);
  for (const id of nodeIds) checkPart('node id', id);
  const sorted = [...new Set(nodeIds)].sort(byBytes);
  const scorers = sorted.map((id) => new Scorer(id, seed));
  return ownerAmong(scorers, shard)?.id;
}

/**
 * The shards of one node, ascending. The order of `nodeIds` and duplicates have no effect.
 *
 * @throws UnhashableTextError, InvalidShardCountError, InvalidShardingOptionError
 */
export function shardsForNode(
  nodeId: string,
  nodeIds: readonly string[],
  numShards: number,
  seed = '',
): readonly number[] {
  checkPart('node id', nodeId);
  const table = new OwnershipTable(numShards, seed);
  checkList(nodeIds);
  for (const id of nodeIds) table.join(id);
  return table.shardsOf(nodeId);
}

/** Refuses a string in place of the array: each character would count as a node. */
function checkList(nodeIds: unknown): void {
  if (typeof nodeIds !== 'string') return;
  throw new InvalidShardingOptionError('nodeIds must be an array', nodeIds);
}

type Member = Pick<Scorer, 'id' | 'score'>;

/**
 * The owners of all shards. `join` computes only the hashes of the new node, and `leave` computes
 * no hashes.
 */
export class OwnershipTable {
  readonly numShards: number;
  readonly seed: string;
  /** Ascending by the UTF-8 bytes of the ids. */
  #members: readonly Member[] = [];
  readonly #owners: (Member | undefined)[];

  /** @throws UnhashableTextError, InvalidShardCountError */
  constructor(numShards: number, seed = '') {
    checkShardCount(numShards, SHARDING.maxShards);
    checkPart('seed', seed);
    this.numShards = numShards;
    this.seed = seed;
    this.#owners = new Array<Member | undefined>(numShards).fill(undefined);
  }

  get nodeIds(): readonly string[] {
    return this.#members.map(({ id }) => id);
  }

  /**
   * Adds a node. Returns all shards with a new owner, ascending.
   *
   * @throws UnhashableTextError
   */
  join(nodeId: string): readonly number[] {
    checkPart('node id', nodeId);
    if (this.#members.some(({ id }) => id === nodeId)) return [];
    const member = scoredOnce(new Scorer(nodeId, this.seed), this.numShards);
    this.#members = [...this.#members, member].sort((a, b) => byBytes(a.id, b.id));
    return this.#reassign((owner, shard) => {
      const candidates = this.#members.filter((each) => each === owner || each === member);
      return ownerAmong(candidates, shard);
    });
  }

  /** Removes a node. Returns the shards that changed or lost their owner, in ascending order. */
  leave(nodeId: string): readonly number[] {
    this.#members = this.#members.filter(({ id }) => id !== nodeId);
    return this.#reassign((owner, shard) =>
      owner?.id === nodeId ? ownerAmong(this.#members, shard) : owner,
    );
  }

  /** @internal */
  setNodes(nodeIds: readonly string[]): void {
    const present = this.nodeIds;
    for (const nodeId of present) if (!nodeIds.includes(nodeId)) this.leave(nodeId);
    for (const nodeId of nodeIds) if (!present.includes(nodeId)) this.join(nodeId);
  }

  ownerOf(shard: number): string | undefined {
    return this.#owners[shard]?.id;
  }

  /** The shards of a node, ascending. */
  shardsOf(nodeId: string): readonly number[] {
    const shards: number[] = [];
    for (const [shard, owner] of this.#owners.entries())
      if (owner?.id === nodeId) shards.push(shard);
    return shards;
  }

  #reassign(next: (owner: Member | undefined, shard: number) => Member | undefined): number[] {
    const moved: number[] = [];
    for (let shard = 0; shard < this.numShards; shard += 1) {
      const before = this.#owners[shard];
      const after = next(before, shard);
      if (after === before) continue;
      this.#owners[shard] = after;
      moved.push(shard);
    }
    return moved;
  }
}

/** The first candidate with the highest score. The empty id sorts first and always loses. */
function ownerAmong(candidates: readonly Member[], shard: number): Member | undefined {
  let owner: Member | undefined;
  let best: Hash64 = { high: 0, low: 0 };
  for (const candidate of candidates) {
    const score = candidate.score(shard);
    const isHigher = score.high === best.high ? score.low > best.low : score.high > best.high;
    if (owner !== undefined && owner.id !== '' && !isHigher) continue;
    owner = candidate;
    best = score;
  }
  return owner;
}

/** Compares UTF-8 bytes. The UTF-16 order of JavaScript differs beyond the basic plane. */
function byBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Digits of the highest shard. */
const MAX_DIGITS = 10;

/** Computes the scores of one node for all shards, and keeps them as two halves of 32 bits. */
function scoredOnce(scorer: Scorer, numShards: number): Member {
  const [highs, lows] = [new Uint32Array(numShards), new Uint32Array(numShards)];
  for (let shard = 0; shard < numShards; shard += 1) {
    const { high, low } = scorer.score(shard);
    highs[shard] = high;
    lows[shard] = low;
  }
  return { id: scorer.id, score: (shard) => ({ high: highs[shard] ?? 0, low: lows[shard] ?? 0 }) };
}

/** Hashes `[seed NUL] "shard:" decimal NUL nodeId`. Each score rewrites only the decimal. */
export class Scorer {
  readonly id: string;
  readonly #bytes: Buffer;
  readonly #head: number;
  readonly #tail: Buffer;

  constructor(nodeId: string, seed: string) {
    const head = Buffer.from(seededText(seed, 'shard:'));
    this.id = nodeId;
    this.#head = head.length;
    this.#tail = Buffer.from(`\0${nodeId}`);
    this.#bytes = Buffer.alloc(head.length + MAX_DIGITS + this.#tail.length);
    this.#bytes.set(head);
  }

  score(shard: number): Hash64 {
    const end = this.#head + this.#bytes.write(String(shard), this.#head);
    this.#bytes.set(this.#tail, end);
    return hash64(this.#bytes.subarray(0, end + this.#tail.length));
  }
}
