/** Shard assignment. It is deterministic, so every node computes the same result independently. */
import type { LeaseId } from '../store/entity-store.ts';

/**
 * Chooses the lease that may claim a free shard first. The other leases may claim it only after a
 * delay (`successorMs`). Rendezvous hashing picks a lease for each shard separately, so the shards
 * of a dead node spread over the remaining nodes without coordination. Returns null if `leaseIds`
 * is empty.
 */
export function preferredSuccessor(
  kind: string,
  shard: number,
  leaseIds: readonly LeaseId[],
): LeaseId | null {
  if (leaseIds.length < 2) return leaseIds[0] ?? null;
  const seed = mix(hashString(kind), shard);
  let successor: LeaseId | null = null;
  let best = -1;
  for (const leaseId of leaseIds) {
    const score = scoreOf(seed, leaseId);
    if (score < best || (score === best && successor !== null && successor < leaseId)) continue;
    successor = leaseId;
    best = score;
  }
  return successor;
}

/**
 * Assigns an owner to each shard of a kind, and moves as few shards as possible. `owners` and the
 * result are both indexed by shard. In the result, the leases' shard counts differ by at most one.
 * The result is empty if `leaseIds` is empty.
 */
export function evenOut(
  kind: string,
  owners: readonly (LeaseId | null)[],
  leaseIds: readonly LeaseId[],
): readonly LeaseId[] {
  if (leaseIds.length === 0) return [];
  const held = new Map(leaseIds.map((leaseId) => [leaseId, 0]));
  for (const owner of owners) {
    const count = owner === null ? undefined : held.get(owner);
    if (owner !== null && count !== undefined) held.set(owner, count + 1);
  }
  const quotas = quotasOf(kind, owners.length, held);
  const freeSlots = new Map(quotas);
  const targets = owners.map((owner) => take(freeSlots, owner));
  const open = [...freeSlots].flatMap(([leaseId, slots]) =>
    new Array<LeaseId>(slots).fill(leaseId),
  );
  let next = 0;
  return targets.map((target) => target ?? open[next++] ?? 0);
}

/**
 * Returns `owner` if the shard can stay with it, or null if the shard needs a new owner.
 * `freeSlots` says how many more shards each lease may keep, and is decremented if this one stays.
 */
function take(freeSlots: Map<LeaseId, number>, owner: LeaseId | null): LeaseId | null {
  const slots = owner === null ? 0 : (freeSlots.get(owner) ?? 0);
  if (owner === null || slots === 0) return null;
  freeSlots.set(owner, slots - 1);
  return owner;
}

/**
 * The number of shards that each lease should own. If the shards do not divide evenly, the extra
 * ones go to the leases that already hold the most, so that fewer shards move. A hash of the kind
 * breaks ties, so that different kinds prefer different leases.
 */
function quotasOf(
  kind: string,
  shards: number,
  held: ReadonlyMap<LeaseId, number>,
): readonly (readonly [LeaseId, number])[] {
  const seed = hashString(kind);
  const order = [...held]
    .map(([leaseId, count]) => ({ life: leaseId, count, score: scoreOf(seed, leaseId) }))
    .sort((a, b) => b.count - a.count || b.score - a.score || a.life - b.life);
  const share = Math.floor(shards / order.length);
  const rest = shards % order.length;
  return order.map(({ life }, index) => [life, share + (index < rest ? 1 : 0)]);
}

function scoreOf(seed: number, leaseId: LeaseId): number {
  return mix(mix(seed, leaseId % 2 ** 32), Math.floor(leaseId / 2 ** 32));
}

/** Hashes a string with FNV-1a, over its UTF-16 code units. */
function hashString(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return hash >>> 0;
}

/** Hashes two 32-bit numbers into one, using the finalizer of MurmurHash3. */
function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ Math.imul(b, 0x9e3779b1), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
