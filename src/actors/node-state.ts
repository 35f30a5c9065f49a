/**
 * The state that the higher layers of a node own, and that the actors and their clients only read.
 * Imports go one way, so each owner passes itself to `Actors` under one of these interfaces.
 */
import type { AnyActorRef } from 'xstate';
import type { Inventory } from '../inventory/inventory.ts';
import type { NewsSource } from '../inventory/news.ts';
import type { MembershipStatus } from '../membership/split-brain.ts';
import type { ClusterStore } from '../ports.ts';
import type { NodeManager } from './management.ts';
import type { EntityRouter } from './refs/entity-ref.ts';

/** This node's membership among the nodes that share its store. */
export interface StoreMembership {
  readonly status: MembershipStatus;
  /** Why this node is isolated, or why a guest has no link, with the fix. */
  readonly problem: Error | null;
  /** True for a guest that has no link because the store lists no running node. */
  readonly isVacant: boolean;
  /** Whether the cluster has ever served a kind from the store. False if the store fails. */
  hasKinds(): Promise<boolean>;
}

/** The state that `NodeLifecycle` owns. */
export interface LifecycleState {
  /** Diagnoses and drains the node on a remote request. */
  readonly manager: NodeManager;
  /** The machines and actors of this node, across all of its runs. */
  readonly inventory: Inventory;
  readonly news: NewsSource;
  readonly leaveTimeoutMs: number;
  /** The option `store` of the last start. */
  readonly store: ClusterStore | null;
  /** Null without a store. */
  readonly listed: StoreMembership | null;
  /**
   * True from a `start` with `waitForNodes` until the node is running. The node must take no work
   * in that time. A stop during the wait leaves it true.
   */
  readonly isGathering: boolean;
  /** Whether the last start has not reached the status `running`. */
  readonly isJoining: boolean;
  /** Resolves when the last call of `start` has settled. */
  whenStarted(): Promise<void>;
  /** The charts of the seeds that have not answered. */
  unreachedSeeds(): readonly AnyActorRef[];
}

/** The hand-over of the entities that a stopping node serves. */
export interface EntityMove {
  /** The longest `handOverMs` that a served kind has set, or 0. */
  readonly handOverMs: number;
  /** Begins to move them. Returns null if running work may still need them on this node. */
  begin(): Promise<void> | null;
  stopAttempts(): void;
}

/** The state that `chartmesh/durable` owns, once the application has called `entities`. */
export interface EntitiesState {
  readonly router: EntityRouter;
  /** Whether the application has given this node a kind to serve. */
  servesKinds(): boolean;
  /** Prepares the hand-over of a stop. `staying` are the other nodes that are not stopping. */
  move(staying: () => readonly string[]): EntityMove;
}
