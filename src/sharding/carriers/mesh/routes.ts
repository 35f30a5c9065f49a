/**
 * The routing table of a mesh transport. On each node, the transport has an endpoint, which
 * receives its messages. Each endpoint announces (publishes to all nodes) the shards that it
 * serves, and this table maps each shard to those endpoints.
 */
import type { Association } from '../../../actors/association/association.ts';
import type { Endpoint } from '../../../actors/endpoints/endpoints.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import type { Target } from './frames.ts';

/** Bounds the routes to one node, since a few announced bytes can name very many shards. */
const MAX_ROUTES_TO_NODE = 4 * SHARDING.maxShards;

/** The endpoint to which requests for a shard go. */
export interface Route {
  readonly shard: number;
  readonly endpoint: Endpoint;
  /** Whether the endpoint returns the requests that it has not started when the shard moves. */
  readonly doesReturn: boolean;
  /** Whether the endpoint keeps shards from their next owners, and so comes first. */
  isKeeping: boolean;
  /** Whether a request has taken this route over the present link. */
  isUsed: boolean;
  /** How often requests took this route again after its endpoint had returned them. */
  retries: number;
}

/** The endpoints of each shard. */
export class Routes {
  readonly #byShard = new Map<number, readonly Route[]>();
  readonly #shards = new Map<Association, Map<number, ReadonlySet<number>>>();
  readonly #replaced: (former: Route) => void;

  /**
   * `replaced` is called with a shard's former route whenever the route that `to` returns for the
   * shard changes.
   */
  constructor(replaced: (former: Route) => void) {
    this.#replaced = replaced;
  }

  has(shard: number, { association, number }: Target): boolean {
    return this.#shards.get(association)?.get(number)?.has(shard) === true;
  }

  /**
   * Marks the routes to a node as unused after the link to it was lost. They may still exist then,
   * because a guest keeps its routes when it loses a link.
   */
  unlinked(association: Association): void {
    if (!this.#shards.has(association)) return;
    for (const route of [...this.#byShard.values()].flat()) {
      if (route.endpoint.association === association) route.isUsed = false;
    }
  }

  /**
   * The route for a shard. While nodes disagree about the cluster's members, several endpoints may
   * announce the same shard. Nodes that know the same announcements choose the same endpoint, so
   * the requests for a key still reach one handler.
   */
  to(shard: number): Route | undefined {
    return this.#byShard.get(shard)?.[0];
  }

  /** Replaces the shards of an endpoint. An announcement above the node's limit counts as empty. */
  set(
    endpoint: Endpoint,
    announced: ReadonlySet<number>,
    doesReturn: boolean,
    isKeeping = false,
  ): void {
    const { association, number } = endpoint;
    const endpoints = this.#shards.get(association) ?? new Map<number, ReadonlySet<number>>();
    const before = endpoints.get(number) ?? new Set();
    let routes = announced.size - before.size;
    for (const { size } of endpoints.values()) routes += size;
    const shards = routes > MAX_ROUTES_TO_NODE ? new Set<number>() : announced;
    for (const shard of before) if (!shards.has(shard)) this.#remove(shard, endpoint);
    for (const shard of shards)
      if (before.has(shard)) this.#rank(shard, endpoint, isKeeping);
      else this.#add({ shard, endpoint, doesReturn, isKeeping, isUsed: false, retries: 0 });
    if (shards.size > 0) this.#shards.set(association, endpoints.set(number, shards));
    else if (endpoints.delete(number) && endpoints.size === 0) this.#shards.delete(association);
  }

  #add(route: Route): void {
    const routes = [...(this.#byShard.get(route.shard) ?? []), route];
    this.#replace(route.shard, routes.sort(byRank));
  }

  #rank(shard: number, endpoint: Endpoint, isKeeping: boolean): void {
    const routes = this.#byShard.get(shard) ?? [];
    const own = routes.find((route) => byNodeAndNumber(route, { endpoint }) === 0);
    if (!own || own.isKeeping === isKeeping) return;
    own.isKeeping = isKeeping;
    this.#replace(shard, routes.toSorted(byRank));
  }

  #remove(shard: number, endpoint: Endpoint): void {
    const routes = this.#byShard.get(shard) ?? [];
    this.#replace(
      shard,
      routes.filter((route) => byNodeAndNumber(route, { endpoint }) !== 0),
    );
  }

  #replace(shard: number, routes: readonly Route[]): void {
    const former = this.to(shard);
    if (routes.length > 0) this.#byShard.set(shard, routes);
    else this.#byShard.delete(shard);
    if (former && former !== routes[0]) this.#replaced(former);
  }
}

/** Orders routes in the same way on every node. */
function byRank(a: Route, b: Route): number {
  return Number(b.isKeeping) - Number(a.isKeeping) || byNodeAndNumber(a, b);
}

function byNodeAndNumber(
  { endpoint: a }: Pick<Route, 'endpoint'>,
  { endpoint: b }: Pick<Route, 'endpoint'>,
): number {
  const [nodeA, nodeB] = [a.association.nodeId, b.association.nodeId];
  if (nodeA !== nodeB) return nodeA < nodeB ? -1 : 1;
  return a.number - b.number;
}
