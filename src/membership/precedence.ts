/**
 * Decides which of two nodes dials first when many nodes learn of each other at once.
 *
 * Of two crossing connections, one handshake is in vain. So each node first dials half of its
 * peers, and the other half dials this node. As on a chessboard, both sides see the same colours.
 * If the order of ids alone decided, the smallest node would have to dial all nodes.
 */
import { FIXED } from '../limits.ts';
import type { NodeId } from './node-id.ts';

export function dialsFirst(self: NodeId, peer: NodeId): boolean {
  return (isBlack(self) === isBlack(peer)) === self < peer;
}

/** How many delays this node waits: one for each round of `maxDials` dials that a peer may need. */
export function hearsayDelays(known: number, maxDials: number): number {
  return Math.min(FIXED.maxHearsayDelays, Math.ceil(known / maxDials));
}

/** The highest bit of an FNV-1a hash. A sum would fail for names and ports numbered together. */
function isBlack(id: NodeId): boolean {
  let hash = 0x811c9dc5;
  for (let i = 0; i < id.length; i += 1) hash = Math.imul(hash ^ id.charCodeAt(i), 0x01000193);
  return hash < 0;
}
