import type { PeerEmitted } from '../machines/peer.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { NodeDownReason } from '../membership/node-info.ts';
import type { NodeParts } from './parts.ts';

type Parts = Pick<
  NodeParts,
  'config' | 'corroboration' | 'damper' | 'event' | 'members' | 'sessionLifecycle'
>;

export function peerEmitted(parts: Parts, nodeId: NodeId, emitted: PeerEmitted): void {
  const { damper, event, sessionLifecycle } = parts;
  switch (emitted.type) {
    case 'up':
      event({ type: 'node.up', nodeId });
      return damper.up(nodeId);
    case 'down': {
      // The links end because this node stops. No peer is lost.
      if (sessionLifecycle.isLeaving) return;
      const { reason } = emitted;
      lost(parts, nodeId, reason);
      event({ type: 'node.down', nodeId, reason });
      return damper.down(nodeId, reason);
    }
    case 'unreachable': {
      const { failure } = emitted;
      return event({ type: 'peer.unreachable', nodeId, reason: 'connection_refused', failure });
    }
    case 'suspect':
    case 'fresh':
      return event({ type: `peer.${emitted.type}`, nodeId });
    default:
      return emitted satisfies never;
  }
}

/**
 * A broken link says nothing about a peer that other nodes still reach. Those nodes are asked only
 * during silence. Otherwise a link ends because the peer's process has ended, or says so.
 */
function lost(parts: Parts, id: NodeId, reason: NodeDownReason): void {
  const { config, members, corroboration, event, sessionLifecycle } = parts;
  const uid = members.view.get(id)?.uid ?? '';
  const witnesses = corroboration.conclude(id, uid);
  // The peer is alive as far as this node knows. From here on its peers have to confirm this.
  if (sessionLifecycle.isHungUp(id)) return members.unmet(id);
  if (reason === 'graceful_shutdown') members.lost(id, 'left');
  else if (witnesses.length === 0 && !config.isGuest) members.lost(id, 'down');
  else {
    // A guest reports no losses to other nodes, and its home node knows whether the peer is gone.
    members.unmet(id);
    if (witnesses.length > 0) event({ type: 'link.fault', nodeId: id, witnesses });
  }
}
