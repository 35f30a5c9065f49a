/** What handlers, nodes and mesh transports share for moves, beside their public interfaces. */
import type { OwnershipTable } from '../shards/ownership.ts';
import type { Adopter } from './shard-subscription.ts';
import type { PartWatcher, ServerHandler } from './transport.ts';

/** The results of `actorHandler` with `handOver`. */
export const adopters = new WeakMap<ServerHandler, Adopter>();

/** The watchers of the nodes that assign their shards automatically. */
export const movingParts = new WeakMap<
  PartWatcher,
  {
    readonly table: OwnershipTable;
    readonly adopter: Adopter | null;
    /** Resolves when the node stops, which may be before it has joined its service. */
    readonly stopped: Promise<void>;
  }
>();
