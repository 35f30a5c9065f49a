/**
 * Internal data that handlers, nodes and mesh transports share in order to move shards. It is kept
 * in weak maps, so that it does not appear in their public interfaces.
 */
import type { OwnershipTable } from '../shards/ownership.ts';
import type { Adopter } from './shard-subscription.ts';
import type { PartWatcher, ServerHandler } from './transport.ts';

/**
 * Maps a handler whose machines move with their shards, such as an `actorHandler` with `handOver`,
 * to the object that restores the states that arrive.
 */
export const adopters = new WeakMap<ServerHandler, Adopter>();

/**
 * For each `Node` that assigns its shards automatically, what the mesh transport needs to move
 * them. The key is the watcher that the node passes to `takePart`.
 */
export const movingParts = new WeakMap<
  PartWatcher,
  {
    readonly table: OwnershipTable;
    readonly adopter: Adopter | null;
    /** Resolves when the node stops, which may be before it has joined its service. */
    readonly stopped: Promise<void>;
  }
>();
