import type { Limits } from '../../limits.ts';
import type { Seed } from '../../membership/address.ts';
import type { PhiOptions } from '../../membership/phi.ts';
import type { ClusterStore } from '../../ports.ts';

/** The configuration of a node, checked and complete. */
export interface NodeConfig {
  readonly nodeName: string;
  /** The address to bind to, without brackets. */
  readonly host: string;
  readonly port: number;
  /** While a port is in use the node tries the next one, up to this port. */
  readonly lastPort: number;
  /** Undefined: the node finds out its address when it starts. */
  readonly advertiseHost: string | undefined;
  /** Undefined: the port that is bound. */
  readonly advertisePort: number | undefined;
  readonly seeds: readonly Seed[];
  /** Lists further nodes. Null without the option. */
  readonly store: ClusterStore | null;
  /** What carries the links: TCP, the store, or the store where TCP fails. */
  readonly links: 'tcp' | 'auto' | 'store';
  /** Whether the name ends with digits of the uid, since other processes may have this address. */
  readonly hasNameSuffix: boolean;
  readonly clusterName: string;
  /** In UTF-8; the first secret signs. An empty list: any node may join. */
  readonly secrets: readonly Uint8Array[];
  readonly heartbeatIntervalMs: number;
  readonly heartbeatMissThreshold: number;
  /** T: a node is down after this much silence. */
  readonly silenceLimitMs: number;
  readonly reconnectBaseDelayMs: number;
  readonly reconnectMaxDelayMs: number;
  readonly joinTimeoutMs: number;
  readonly leaveTimeoutMs: number;
  /** The node is a guest: it listens nowhere, dials nodes as needed, and is no member. */
  readonly isGuest: boolean;
  /** Whether guests may start, stop, name and link actors of this node. */
  readonly guestsMayManage: boolean;
  readonly leaseMs: number;
  readonly entityCacheBytes?: number | undefined;
  readonly environment?: string | undefined;
  /** Whether the node delays the nodeUp of a peer that comes and goes. */
  readonly flapDamping: boolean;
  /** Null: a fixed time of silence decides that a peer is down. */
  readonly phiAccrual: PhiOptions | null;
  /** Whether received bytes are reported to the port `collector`. */
  readonly collectGarbage: boolean;
  readonly limits: Limits;
}

/** For the operator of the node. */
export interface Warning {
  readonly code: string;
  readonly message: string;
}
