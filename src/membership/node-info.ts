/** The public information about nodes. */
import type { NodeId } from './node-id.ts';

export type NodeStatus = 'connecting' | 'connected' | 'disconnected';

export type ClusterStatus = 'starting' | 'running' | 'stopping' | 'stopped';

export type NodeDownReason =
  'heartbeat_timeout' | 'connection_closed' | 'connection_refused' | 'graceful_shutdown';

export interface NodeInfo {
  readonly id: NodeId;
  /** The name in the id, `name@host:port`. Several nodes may have the same name. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly status: NodeStatus;
  /** The number of running actors on the node, as of its last heartbeat. */
  readonly processCount: number;
  /** The time of the last heartbeat, in milliseconds since 1970 on this node's clock. */
  readonly lastHeartbeatAt: number;
  /** The node's uptime, as of its last heartbeat. */
  readonly uptimeMs: number;
  /**
   * The node's option `metadata`, or its last `setMetadata`. It is empty if this process has only
   * heard of the node from others. For example, a guest sees empty metadata for the nodes that it
   * has never connected to.
   */
  readonly metadata: Readonly<Record<string, string>>;
}

/** A guest: a client process that is connected to the cluster but is not a node. */
export interface GuestInfo {
  readonly id: NodeId;
  /** The guest's network address. */
  readonly address: string;
  /** How long its current connection has been open. */
  readonly connectedMs: number;
}
