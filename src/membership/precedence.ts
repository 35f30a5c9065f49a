/**
 * Decides which of two nodes dials first when many nodes learn of each other at the same time.
 *
 * When two nodes dial each other simultaneously, one handshake is wasted. So each node first dials
 * half of its peers, and waits for the other half. A hash gives each id one of two colours. The
 * smaller id dials first if the colours are equal, and the larger id if they differ, so both sides
 * agree. If the order of ids alone decided, the node with the smallest id would have to dial all
 * others.
 */
import { FIXED } from '../limits.ts';
import type { NodeId } from './node-id.ts';

export function dialsFirst(self: NodeId, peer: NodeId): boolean {
  return (isBlack(self) === isBlack(peer)) === self < peer;
}

/**
 * The multiplier of `hearsayDialDelayMs`: the number of batches of `maxDials` dials that a peer
 * needs to reach all `known` nodes, up to a cap.
 */
export function hearsayDelays(known: number, maxDials: number): number {
  return Math.min(FIXED.maxHearsayDelays, Math.ceil(known / maxDials));
}

/**
 * The top bit of an FNV-1a hash. A checksum would be biased when names and ports count up together.
 */
function isBlack(id: NodeId): boolean {
  let hash = 0x811c9dc5;
  for (let i = 0; i < id.length; i += 1) hash = Math.imul(hash ^ id.charCodeAt(i), 0x01000193);
  return hash < 0;
}
