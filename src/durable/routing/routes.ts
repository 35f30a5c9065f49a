/**
 * Which node serves an entity, as far as this node knows. A wrong guess is answered by a better
 * one.
 */
import type { Endpoint } from '../../actors/endpoints/endpoints.ts';
import { readMessage } from '../ownership/messages.ts';
import type { ShardClaim } from '../store/entity-store.ts';

/** The id of the store of each kind that a node serves. Null for a node of format 1. */
export type StoreIds = ReadonlyMap<string, string | null>;

interface Route {
  readonly node: string;
  readonly epoch: number;
}

export class Routes {
  /** Why this node has no link to the nodes of its store; undefined while it has. */
  whyApart: () => Error | undefined = () => undefined;
  /** By kind and shard. */
  readonly #routes = new Map<string, Map<number, Route>>();
  /** The endpoints of all nodes, and the kinds that each serves. */
  readonly #endpoints = new Map<
    string,
    { readonly endpoint: Endpoint; readonly kinds: StoreIds }
  >();
  /** The id of the store from which each kind was last announced. */
  readonly #lastStores = new Map<string, string>();
  #self: string | undefined;
  /** Why this node does not serve a kind that it should. */
  readonly #problems = new Map<string, unknown>();
  /** The nodes of lives, as they greet. */
  readonly #lives = new Map<number, string>();

  get nodes(): readonly string[] {
    return [...this.#endpoints.keys()];
  }

  /** All that some node serves, sorted. */
  get kinds(): readonly string[] {
    const all = [...this.#endpoints.values()].flatMap(({ kinds }) => [...kinds.keys()]);
    return [...new Set(all)].sort();
  }

  endpointOf(node: string): Endpoint | undefined {
    return this.#endpoints.get(node)?.endpoint;
  }

  /** `except`: a node that does not count. */
  isServed(kind: string, except?: string): boolean {
    return [...this.#endpoints].some(([node, { kinds }]) => node !== except && kinds.has(kind));
  }

  /** The id of the store of each node that serves the kind. */
  storesOf(kind: string): readonly (string | null)[] {
    return [...this.#endpoints.values()].flatMap(({ kinds }) =>
      kinds.has(kind) ? [kinds.get(kind) ?? null] : [],
    );
  }

  /** Whether the kind was last served from another store than this one, as far as this node saw. */
  isElsewhere(kind: string, storeId: string): boolean {
    return (this.#lastStores.get(kind) ?? storeId) !== storeId;
  }

  failed(kind: string, problem: unknown): void {
    this.#problems.set(kind, problem);
  }

  repaired(kind: string): void {
    this.#problems.delete(kind);
  }

  /** Undefined when some node serves the kind, and when nothing is known. */
  problemOf(kind: string): unknown {
    return this.isServed(kind) ? undefined : (this.#problems.get(kind) ?? this.whyApart());
  }

  set(endpoint: Endpoint, kinds: StoreIds, isOwn: boolean): void {
    const { nodeId } = endpoint.association;
    this.#endpoints.set(nodeId, { endpoint, kinds });
    for (const [kind, id] of kinds) if (id !== null) this.#lastStores.set(kind, id);
    if (isOwn) this.#self = nodeId;
  }

  delete({ association, number }: Endpoint): void {
    const { nodeId } = association;
    if (this.#endpoints.get(nodeId)?.endpoint.number !== number) return;
    this.#endpoints.delete(nodeId);
    for (const [life, node] of this.#lives) if (node === nodeId) this.#lives.delete(life);
  }

  /** Newer epochs win: news may arrive late. */
  learn(kind: string, shard: number, node: string, epoch: number): void {
    const routes = this.#routes.get(kind) ?? new Map<number, Route>();
    if ((routes.get(shard)?.epoch ?? -1) <= epoch) routes.set(shard, { node, epoch });
    this.#routes.set(kind, routes);
  }

  /**
   * Owners tell each other of their shards; nodes that only ask listen. `owner`: the node of that
   * life, if the sender has named it. Returns the node with new shards.
   */
  heard(message: unknown, from: string, owner?: string): string | null {
    const news = readMessage(message);
    if (news?.type === 'hello' && news.life !== null) this.#lives.set(news.life, from);
    if (news?.type !== 'owner') return null;
    const node = owner ?? this.#lives.get(news.life);
    if (node === undefined) return null;
    for (const [kind, shard, epoch] of news.shards) this.learn(kind, shard, node, epoch);
    return node;
  }

  /** The known owners of shards, with what each has of a kind. */
  *owners(): Iterable<readonly [node: string, shards: readonly ShardClaim[]]> {
    for (const [kind, routes] of this.#routes) {
      const claims = new Map<string, ShardClaim[]>();
      for (const [shard, { epoch, node }] of routes) {
        claims.set(node, [...(claims.get(node) ?? []), { kind, shard, epoch }]);
      }
      yield* claims;
    }
  }

  /** The endpoints of guests, which may have no link to the owners. */
  get guests(): readonly Endpoint[] {
    const all = [...this.#endpoints.values()].map(({ endpoint }) => endpoint);
    return all.filter(({ association }) => association.isGuest);
  }

  /**
   * The asked node has sent a request back, and may have named another one. A store that has lost
   * commits has lower epochs, so what this node knew of the asked node, or of a lost one, gives
   * way.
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

  /** The owner, if this node has no connection to it. */
  strangerOf(kind: string, shard: number): string | undefined {
    const owner = this.#routes.get(kind)?.get(shard)?.node;
    return owner !== undefined && !this.#endpoints.has(owner) ? owner : undefined;
  }

  /** 0 for an unknown owner. */
  epochOf(kind: string, shard: number): number {
    return this.#routes.get(kind)?.get(shard)?.epoch ?? 0;
  }

  /** For queries: this node if it serves the kind, else any that does. Format 1 knows none. */
  answererOf(kind: string, chance: number): string | undefined {
    const able = this.nodes.filter((node) => this.#endpoints.get(node)?.kinds.get(kind));
    if (able.length === 0) return this.guess(kind, chance);
    return able.find((node) => node === this.#self) ?? able[Math.floor(chance * able.length)];
  }

  /** Any node that serves the kind. */
  guess(kind: string, chance: number): string | undefined {
    const serving = [...this.#endpoints].filter(([, { kinds }]) => kinds.has(kind));
    return serving[Math.floor(chance * serving.length)]?.[0];
  }
}
