/** Chooses a member of a group. */

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** Rendezvous hashing: all nodes choose alike. A member's join or leave moves only its own keys. */
export function memberFor<T extends { readonly id: string }>(
  key: string,
  members: readonly T[],
): T | undefined {
  const ofKey = fnv1a(FNV_OFFSET, key);
  return highest(members, ({ id }) => mixed(fnv1a(ofKey, id)));
}

/** The next eligible member. `turn` advances the round-robin position, and returns it. */
export function nextOf<T>(
  members: readonly T[],
  turn: () => number,
  isEligible: (member: T) => boolean,
): T | undefined {
  // Skipped members use up their turn, or their successor would get their share as well.
  for (let tries = 0; tries < members.length; tries += 1) {
    const member = members[turn()];
    if (member !== undefined && isEligible(member)) return member;
  }
  return undefined;
}

/**
 * The member with the lowest count. Ties go to the first one from the index `turn` on. A member
 * with an infinite count is never chosen.
 */
export function leastOf<T>(
  members: readonly T[],
  turn: number,
  count: (member: T) => number,
): T | undefined {
  const fromTurn = [...members.slice(turn), ...members.slice(0, turn)];
  return highest(fromTurn, (member) => -count(member));
}

/** The first member with the highest score. The order of members is the same on every node. */
function highest<T>(members: readonly T[], scoreOf: (member: T) => number): T | undefined {
  let best: T | undefined;
  let bestScore = Number.NEGATIVE_INFINITY;
  for (const member of members) {
    const score = scoreOf(member);
    if (score <= bestScore) continue;
    best = member;
    bestScore = score;
  }
  return best;
}

/** FNV-1a over UTF-16 code units. `hash` is the offset basis, or the hash of a preceding string. */
function fnv1a(hash: number, text: string): number {
  let value = hash;
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    value = Math.imul(value ^ (unit & 0xff), FNV_PRIME);
    value = Math.imul(value ^ (unit >>> 8), FNV_PRIME);
  }
  return value;
}

/** The finalizer of MurmurHash3. In FNV alone, the last characters barely affect the high bits. */
function mixed(hash: number): number {
  let value = hash ^ (hash >>> 16);
  value = Math.imul(value, 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}
