import type { PeerEmitted } from '../machines/peer.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { NodeDownReason } from '../membership/node-info.ts';
import type { NodeParts } from './parts.ts';

type Parts = Pick<
  NodeParts,
  'changed' | 'config' | 'corroboration' | 'damper' | 'event' | 'members' | 'sessionLifecycle'
>;

export function peerEmitted(parts: Parts, nodeId: NodeId, emitted: PeerEmitted): void {
  const { damper, event, sessionLifecycle } = parts;
  switch (emitted.type) {
    case 'up':
      event({ type: 'node.up', nodeId });
      return damper.up(nodeId);
    case 'down': {
      // The link has ended because this node is stopping, so do not report the peer as lost.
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
      parts.changed();
      return event({ type: `peer.${emitted.type}`, nodeId });
    default:
      return emitted satisfies never;
  }
}

/**
 * Updates the view after this node has lost a peer. The peer is not marked as `down` if other nodes
 * (witnesses) still reach it, since only the link has failed then. Witnesses are asked only while a
 * link is silent, because a link that closes usually means that the peer's process has ended.
 */
function lost(parts: Parts, id: NodeId, reason: NodeDownReason): void {
  const { config, members, corroboration, event, sessionLifecycle } = parts;
  const uid = members.view.get(id)?.uid ?? '';
  const witnesses = corroboration.conclude(id, uid);
  // After a deliberate disconnect the peer counts as alive, as long as other nodes confirm that.
  if (sessionLifecycle.isHungUp(id)) return members.unmet(id);
  if (reason === 'graceful_shutdown') members.lost(id, 'left');
  else if (witnesses.length === 0 && !config.isGuest) members.lost(id, 'down');
  else {
    // Keep the peer alive in the view. Either other nodes still reach it, or this process is a
    // guest, which leaves that decision to the nodes.
    members.unmet(id);
    if (witnesses.length > 0) event({ type: 'link.fault', nodeId: id, witnesses });
  }
}
