/** This node's cache of shard owners. A request sent to the wrong node returns with a redirect. */

import type { Endpoint } from '../../actors/endpoints/endpoints.ts';
import { StoreError } from '../../errors/stores.ts';
import { ALL_LIMITS } from '../machine/limit.ts';
import { readMessage } from '../ownership/messages.ts';
import type { LeaseRow, ShardClaim } from '../store/entity-store.ts';

/** Maps each kind that a node serves to the id of the kind's store. */
export type StoreIds = ReadonlyMap<string, string>;

interface Route {
  readonly node: string;
  readonly epoch: number;
}

interface Announced {
  readonly endpoint: Endpoint;
  readonly kinds: StoreIds;
  /** The limits whose permits no node may reuse (`permits/turns.ts`). */
  readonly withoutTurns: ReadonlySet<unknown>;
}

export class Routes {
  /**
   * Returns an error that says why this node is cut off from the other nodes that use its store, or
   * undefined if it is not.
   */
  whyApart: () => Error | undefined = () => undefined;
  /** The known owners, by kind and shard. */
  readonly #routes = new Map<string, Map<number, Route>>();
  /** The endpoints of all nodes, and the kinds that each serves. */
  readonly #endpoints = new Map<string, Announced>();
  /**
   * For each kind: the id of the store that it is served from, according to the latest announcement
   * by any node.
   */
  readonly #lastStores = new Map<string, string>();
  #self: string | undefined;
  /** The error that keeps this node from serving a kind, by kind name. */
  readonly #problems = new Map<string, unknown>();
  /** Maps lease ids to node ids. Each node announces its lease id in a `hello` message. */
  readonly #leaseHolders = new Map<number, string>();

  get nodes(): readonly string[] {
    return [...this.#endpoints.keys()];
  }

  /** The names of the kinds that any node serves, sorted. */
  get kinds(): readonly string[] {
    const all = [...this.#endpoints.values()].flatMap(({ kinds }) => [...kinds.keys()]);
    return [...new Set(all)].sort();
  }

  endpointOf(node: string): Endpoint | undefined {
    return this.#endpoints.get(node)?.endpoint;
  }

  /** Whether any node other than `except` serves the kind. */
  isServed(kind: string, except?: string): boolean {
    return [...this.#endpoints].some(([node, { kinds }]) => node !== except && kinds.has(kind));
  }

  serves(node: string, kind: string): boolean {
    return this.#endpoints.get(node)?.kinds.has(kind) === true;
  }

  /** The id of the store of each node that serves the kind. */
  storesOf(kind: string): readonly string[] {
    return [...this.#endpoints.values()].flatMap(({ kinds }) => kinds.get(kind) ?? []);
  }

  /** Whether the last node that announced the kind served it from a store other than `storeId`. */
  isElsewhere(kind: string, storeId: string): boolean {
    return (this.#lastStores.get(kind) ?? storeId) !== storeId;
  }

  /** The kinds whose start has failed for good. A store that is merely unavailable is retried. */
  get refusals(): readonly (readonly [kind: string, error: unknown])[] {
    return [...this.#problems].filter(
      ([, error]) => !(error instanceof StoreError && error.retryable),
    );
  }

  failed(kind: string, problem: unknown): void {
    this.#problems.set(kind, problem);
  }

  repaired(kind: string): void {
    this.#problems.delete(kind);
  }

  /** Why no node serves the kind. Undefined if one does, or if the cause is unknown. */
  problemOf(kind: string): unknown {
    return this.isServed(kind) ? undefined : (this.#problems.get(kind) ?? this.whyApart());
  }

  /**
   * Whether all nodes that serve a kind allow turns on this limit. With turns, a node reuses a
   * permit for another step instead of returning it (see `permits/turns.ts`).
   *
   * A node that has a lease but no link to this node counts as forbidding them, because its steps
   * are unknown. A node announces `ALL_LIMITS` if it has a step with groups or priorities that
   * could choose any limit. That forbids turns on all limits, except those that have only
   * `perNode`.
   */
  allowsTurns(limit: string, leases: readonly LeaseRow[], hasOnlyPerNode: boolean): boolean {
    for (const { kinds, withoutTurns } of this.#endpoints.values()) {
      if (kinds.size === 0) continue;
      if (withoutTurns.has(limit)) return false;
      if (withoutTurns.has(ALL_LIMITS) && !hasOnlyPerNode) return false;
    }
    return leases.every(({ name }) => this.#endpoints.has(name));
  }

  /** Records a node's announcement. `limits` names the limits whose permits must not be reused. */
  set(endpoint: Endpoint, kinds: StoreIds, isOwn: boolean, limits?: unknown): void {
    const withoutTurns = new Set(Array.isArray(limits) ? limits : []);
    const { nodeId } = endpoint.association;
    this.#endpoints.set(nodeId, { endpoint, kinds, withoutTurns });
    for (const [kind, id] of kinds) this.#lastStores.set(kind, id);
    if (isOwn) this.#self = nodeId;
  }

  delete({ association, number }: Endpoint): void {
    const { nodeId } = association;
    if (this.#endpoints.get(nodeId)?.endpoint.number !== number) return;
    this.#endpoints.delete(nodeId);
    for (const [leaseId, node] of this.#leaseHolders)
      if (node === nodeId) this.#leaseHolders.delete(leaseId);
  }

  /** Records an owner. The highest epoch wins, since messages may arrive out of order. */
  learn(kind: string, shard: number, node: string, epoch: number): void {
    const routes = this.#routes.get(kind) ?? new Map<number, Route>();
    if ((routes.get(shard)?.epoch ?? -1) <= epoch) routes.set(shard, { node, epoch });
    this.#routes.set(kind, routes);
  }

  /**
   * Updates the cached shard owners from an ownership message of the node `from`. Returns the node
   * that has gained shards, or null if there is none or it is unknown.
   *
   * The message names the owner only by its lease id. If it was forwarded to a guest (a client),
   * `owner` is the owner's node id.
   */
  received(message: unknown, from: string, owner?: string): string | null {
    const news = readMessage(message);
    if (news?.type === 'hello' && news.life !== null) this.#leaseHolders.set(news.life, from);
    if (news?.type !== 'owner') return null;
    const node = owner ?? this.#leaseHolders.get(news.life);
    if (node === undefined) return null;
    for (const [kind, shard, epoch] of news.shards) this.learn(kind, shard, node, epoch);
    return node;
  }

  /**
   * Yields each known owner with its shards. An owner of several kinds is yielded once for each.
   */
  *owners(): Iterable<readonly [node: string, shards: readonly ShardClaim[]]> {
    for (const [kind, routes] of this.#routes) {
      const claims = new Map<string, ShardClaim[]>();
      for (const [shard, { epoch, node }] of routes) {
        if (!claims.has(node)) claims.set(node, []);
        claims.get(node)?.push({ kind, shard, epoch });
      }
      yield* claims;
    }
  }

  /**
   * The endpoints of the connected guests (clients that host no entities). A guest may have no
   * connection to a shard's owner, so this node forwards ownership changes to it.
   */
  get guests(): readonly Endpoint[] {
    const all = [...this.#endpoints.values()].map(({ endpoint }) => endpoint);
    return all.filter(({ association }) => association.isGuest);
  }

  /**
   * Updates the cache after the node `asked` has replied that it does not own the shard. `named` is
   * the owner according to that reply, or null if unknown.
   *
   * Normally the cache keeps the owner with the higher epoch (fencing token). But if the cached
   * owner is `asked` or is disconnected, it is replaced even if its epoch is higher. Epochs can
   * decrease when a store loses commits, and a stale entry would otherwise block every update.
   */
  redirect(kind: string, shard: number, asked: string, named: string | null, epoch: number): void {
    const isNamed = named !== null && named !== asked;
    if (isNamed && this.ownerOf(kind, shard) === undefined) this.#routes.get(kind)?.delete(shard);
    else this.#forget(kind, shard, asked);
    if (isNamed) this.learn(kind, shard, named, epoch);
  }

  #forget(kind: string, shard: number, node: string): void {
    const routes = this.#routes.get(kind);
    if (routes?.get(shard)?.node === node) routes.delete(shard);
  }

  ownerOf(kind: string, shard: number): string | undefined {
    const owner = this.#routes.get(kind)?.get(shard)?.node;
    return owner !== undefined && this.#endpoints.has(owner) ? owner : undefined;
  }

  /** Returns the shard's owner if this node is not connected to that owner; otherwise undefined. */
  unlinkedOwnerOf(kind: string, shard: number): string | undefined {
    const owner = this.#routes.get(kind)?.get(shard)?.node;
    return owner !== undefined && !this.#endpoints.has(owner) ? owner : undefined;
  }

  /** The highest known epoch of the shard; 0 if its owner is unknown. */
  epochOf(kind: string, shard: number): number {
    return this.#routes.get(kind)?.get(shard)?.epoch ?? 0;
  }

  /** Picks a node to answer a query about the kind, preferring the local node. */
  answererOf(kind: string, chance: number): string | undefined {
    const isOwn = this.#self !== undefined && this.#endpoints.get(this.#self)?.kinds.has(kind);
    return isOwn ? this.#self : this.guess(kind, chance);
  }

  /** Picks any node that serves the kind. `chance` is a random number in [0, 1). */
  guess(kind: string, chance: number): string | undefined {
    const serving = [...this.#endpoints].filter(([, { kinds }]) => kinds.has(kind));
    return serving[Math.floor(chance * serving.length)]?.[0];
  }
}
