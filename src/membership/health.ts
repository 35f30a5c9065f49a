/**
 * The local health score, which estimates whether this node itself is the slow or faulty one: 0 is
 * healthy, 8 is worst. It follows the paper "Lifeguard: local health awareness for more accurate
 * failure detection" (Dadgar, Phillips, Currey).
 */

const MAX_HEALTH_SCORE = 8;

export interface Health {
  readonly score: number;
  /** Whether the current interval had a sign of trouble. */
  readonly isTroubled: boolean;
  /** Peers which fell silent in the current interval. */
  readonly silent: number;
}

export const HEALTHY: Health = { score: 0, isTroubled: false, silent: 0 };

/** Worsens the score by one, after a late timer or a refuted claim that this node is dead. */
export function troubled(health: Health): Health {
  const score = Math.min(MAX_HEALTH_SCORE, health.score + 1);
  return { ...health, score, isTroubled: true };
}

/**
 * Counts a peer that fell silent. If most peers do so in one interval, and at least two, this node
 * has probably stopped receiving, and the score worsens once for that interval.
 */
export function fellSilent(health: Health, peers: number): Health {
  const silent = health.silent + 1;
  const isMost = silent >= 2 && silent > peers / 2;
  const wasMost = health.silent >= 2 && health.silent > peers / 2;
  return isMost && !wasMost ? { ...troubled(health), silent } : { ...health, silent };
}

/** Ends a heartbeat interval. One without trouble improves the score by one. */
export function intervalPassed({ score, isTroubled }: Health): Health {
  return { score: isTroubled ? score : Math.max(0, score - 1), isTroubled: false, silent: 0 };
}
