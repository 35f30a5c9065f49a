import type { LeaseId, ShardClaim } from '../store/entity-store.ts';
import { type OwnershipMessage, ownerMessage } from './messages.ts';

/** The transport for ownership messages between nodes. */
export interface OwnershipMesh {
  /** Sends to one node, or to all connected nodes if `to` is null. The message may be lost. */
  send(message: OwnershipMessage, to: string | null): void;
  /**
   * Checks whether a node's process may still be running. Resolves to false only if its address
   * refuses connections, and to true in every other case, including a timeout.
   */
  probe(node: string): Promise<boolean>;
}

/**
 * Maximum number of lease ids kept for one node. An id is normally removed when its lease is
 * reported to have ended. Beyond this limit, the oldest id is dropped.
 */
const MAX_LEASES_PER_NODE = 1_000;

/**
 * The nodes that this node is connected to, and their lease ids. A peer that uses several stores
 * has a lease in each, and announces all of them. So some of these ids may not exist in this node's
 * store.
 */
export class Peers {
  readonly #mesh: OwnershipMesh;
  /** The ids of the leases that this process holds itself. It has one for each store object. */
  readonly #siblings: ReadonlySet<LeaseId>;
  /** The lease ids by node. The set is empty for a node that is joining or has no store. */
  readonly #leaseIds = new Map<string, Set<LeaseId>>();

  constructor(mesh: OwnershipMesh, siblings: ReadonlySet<LeaseId>) {
    this.#mesh = mesh;
    this.#siblings = siblings;
  }

  has(node: string): boolean {
    return this.#leaseIds.has(node);
  }

  leaseIdsOf(node: string): readonly LeaseId[] {
    return [...(this.#leaseIds.get(node) ?? [])];
  }

  /** The node that holds the lease; null if this node is not connected to it. */
  nodeOf(leaseId: LeaseId): string | null {
    for (const [node, leaseIds] of this.#leaseIds) if (leaseIds.has(leaseId)) return node;
    return null;
  }

  /**
   * Whether this node can send messages to the lease's holder, which is a condition for handing
   * shards to it. A lease of this same process always counts as reachable.
   */
  isReachable(leaseId: LeaseId): boolean {
    return this.nodeOf(leaseId) !== null || this.#siblings.has(leaseId);
  }

  add(node: string, leaseId: LeaseId | null): void {
    const leaseIds = this.#leaseIds.getOrInsert(node, new Set());
    if (leaseId !== null) leaseIds.add(leaseId);
    const [oldest] = leaseIds;
    if (oldest !== undefined && leaseIds.size > MAX_LEASES_PER_NODE) leaseIds.delete(oldest);
  }

  /** Removes a lease that has ended. */
  forget(leaseId: LeaseId): void {
    for (const leaseIds of this.#leaseIds.values()) leaseIds.delete(leaseId);
  }

  remove(node: string): void {
    this.#leaseIds.delete(node);
  }

  send(message: OwnershipMessage, to: string | null = null): void {
    this.#mesh.send(message, to);
  }

  /** Notifies all nodes that the lease now owns these shards. */
  announce(leaseId: LeaseId, shards: readonly ShardClaim[]): void {
    if (shards.length > 0) this.send(ownerMessage(leaseId, shards));
  }

  probe(node: string): Promise<boolean> {
    return this.#mesh.probe(node);
  }
}
