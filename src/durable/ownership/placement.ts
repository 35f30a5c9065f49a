/** Where shards belong. Each node computes this by itself, with the same result. */
import type { Life } from '../store/entity-store.ts';

/**
 * The life that may claim a free shard first, chosen by the highest score. The shards of a dead
 * node therefore go to all remaining nodes at once, without a message. Null without lives.
 */
export function heirOf(kind: string, shard: number, lives: readonly Life[]): Life | null {
  const seed = mix(hashText(kind), shard);
  let heir: Life | null = null;
  let best = -1;
  for (const life of lives) {
    const score = scoreOf(seed, life);
    if (score < best || (score === best && heir !== null && heir < life)) continue;
    heir = life;
    best = score;
  }
  return heir;
}

/**
 * An owner for each shard of a kind. `owners` are the present ones by shard. The result is even to
 * within one shard, and moves as few shards as possible. Empty without lives.
 */
export function evenOut(
  kind: string,
  owners: readonly (Life | null)[],
  lives: readonly Life[],
): readonly Life[] {
  if (lives.length === 0) return [];
  const held = new Map(lives.map((life) => [life, 0]));
  for (const owner of owners) {
    const count = owner === null ? undefined : held.get(owner);
    if (owner !== null && count !== undefined) held.set(owner, count + 1);
  }
  const quotas = quotasOf(kind, owners.length, held);
  const room = new Map(quotas);
  const targets = owners.map((owner) => take(room, owner));
  const open = [...room].flatMap(([life, places]) => new Array<Life>(places).fill(life));
  let next = 0;
  return targets.map((target) => target ?? open[next++] ?? 0);
}

/** Returns the owner and uses up one of its places, or null when the owner has no place left. */
function take(room: Map<Life, number>, owner: Life | null): Life | null {
  const places = owner === null ? 0 : (room.get(owner) ?? 0);
  if (owner === null || places === 0) return null;
  room.set(owner, places - 1);
  return owner;
}

/**
 * The number of shards for each life. The remainder of an uneven division stays with the lives that
 * hold the most, so that no shard moves for it. Among equals a score decides, so that each kind
 * prefers different lives.
 */
function quotasOf(
  kind: string,
  shards: number,
  held: ReadonlyMap<Life, number>,
): readonly (readonly [Life, number])[] {
  const seed = hashText(kind);
  const order = [...held]
    .map(([life, count]) => ({ life, count, score: scoreOf(seed, life) }))
    .sort((a, b) => b.count - a.count || b.score - a.score || a.life - b.life);
  const share = Math.floor(shards / order.length);
  const rest = shards % order.length;
  return order.map(({ life }, index) => [life, share + (index < rest ? 1 : 0)]);
}

function scoreOf(seed: number, life: Life): number {
  return mix(mix(seed, life % 2 ** 32), Math.floor(life / 2 ** 32));
}

/** FNV-1a over UTF-16 units. */
function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return hash >>> 0;
}

/** Two 32-bit numbers to one, with the finishing steps of MurmurHash3. */
function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ Math.imul(b, 0x9e3779b1), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
