/** Guests: client processes that use a cluster without listening on a port. */

import { ActorsOwner } from '../actors/actor-owners.ts';
import {
  ConnectError,
  type ConnectReason,
  InvalidClusterConfigError,
  mostInformative,
} from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { CLUSTER_DEFAULTS, STORE_LINKS } from '../limits.ts';
import type { Clock, ClusterStore } from '../ports.ts';
import { LocalCluster } from './cluster.ts';
import { systemPorts } from './config/cluster-ports.ts';
import type { ClusterConfig } from './config/config.ts';

const LISTENING = ['host', 'port', 'lastPort', 'advertiseHost', 'advertisePort'] as const;

/** The options that a guest lacks, or that have another meaning for it. @inline */
type NodeOption =
  'nodeName' | 'ifRunning' | 'metadata' | 'waitForNodes' | (typeof LISTENING)[number];

export interface GuestConfig extends Omit<ClusterConfig, NodeOption> {
  /** The prefix of the name in the guest's id. Default 'guest'. */
  readonly nodeName?: string | undefined;
  /** At least one node of the cluster, as for `Cluster.start`. */
  readonly seeds: string | readonly string[];
}

export interface StoreGuestConfig extends Omit<ClusterConfig, NodeOption> {
  /** The prefix of the name in the guest's id. Default 'guest'. */
  readonly nodeName?: string | undefined;
  /**
   * The cluster's store, in which the guest finds the addresses of the nodes. The guest writes to
   * it only when it posts to a kind that no node serves.
   */
  readonly store: ClusterStore;
  /**
   * The longest time that the guest waits for its first link. Default 15,000, because a link
   * through the store takes many round trips to the database.
   */
  readonly joinTimeoutMs?: number | undefined;
}

const STORE_JOIN_TIMEOUT_MS = CLUSTER_DEFAULTS.JOIN_TIMEOUT_MS * STORE_LINKS.handshakeFactor;

export type AnyGuestConfig = GuestConfig | StoreGuestConfig;

/**
 * Joins a cluster as a guest (a client). A guest reaches actors, names, groups, keys and entities
 * just as a node does. However, nodes never connect to a guest, report it as up or down, or wait
 * for it. A guest keeps a link to one node, and connects to other nodes when it has messages for
 * them. Resolves once the guest knows all nodes and names. If you pass a `store` from which the
 * cluster has served entities before, it resolves even while no node runs, so that the guest can
 * post events. The returned object has the same methods and properties as `Cluster`.
 *
 * A guest does not handle keyed requests or run entities. It may run actors, but cannot register
 * names for them. A guest that runs actors keeps a link to every node. It can manage a node's
 * actors and entities only if that node has `guestsMayManage: true`.
 *
 * See `docs/reference/guests.md` for how a guest finds the nodes, and which of them it connects to.
 *
 * @example
 * ```ts
 * import { createGuest } from 'chartmesh';
 *
 * const guest = await createGuest({
 *   seeds: ['10.0.0.5:4369', '10.0.0.6:4369'],
 *   clusterSecret: process.env.CHARTMESH_SECRET,
 * });
 * console.log(guest.getNodeIds());
 * await guest.stop();
 * ```
 *
 * @throws ConnectError when no seed leads to a node that accepts the guest: `version` for an older
 * release, `busy` at `limits.maxGuests`
 * @throws InvalidClusterConfigError, ClusterStartError (`store`)
 */
export function createGuest(config: AnyGuestConfig): Promise<LocalCluster> {
  return joinAsGuest(new LocalCluster({ ...systemPorts(), isGuest: true }), config);
}

/**
 * Starts `cluster` as a guest. It must be new, and its ports must have `isGuest`. If `mayBeAlone`
 * is false, the call rejects when the store lists no running node.
 */
export async function joinAsGuest(
  cluster: LocalCluster,
  config: AnyGuestConfig,
  { mayBeAlone = true } = {},
): Promise<LocalCluster> {
  const listenOption = LISTENING.find((name) => fieldsOf(config)[name] !== undefined);
  if (listenOption)
    throw new InvalidClusterConfigError(
      `a guest does not listen on a port: leave out ${listenOption}`,
    );
  const internals = ActorsOwner.internals(cluster.actors);
  if (!internals) throw new InvalidClusterConfigError('the cluster has no actors');
  const failures = new Map<ConnectReason, string | undefined>();
  /** The most informative reason why no node has accepted the guest. */
  const refusal = () => {
    const listed = internals.actors.listed?.problem;
    if (failures.size === 0 && listed instanceof ConnectError) return listed;
    const reason = mostInformative([...failures.keys()]) ?? 'timeout';
    return new ConnectError(String(config.seeds), reason, failures.get(reason));
  };
  const subscription = cluster.events$.subscribe((event) => {
    if (event.type === 'peer.refused') failures.set(event.reason, event.detail);
    if (event.type === 'seed.unreachable' && !failures.has(event.failure)) {
      failures.set(event.failure, undefined);
    }
  });
  try {
    const given = fieldsOf(config);
    const isScaled = given.store !== undefined && given.joinTimeoutMs === undefined;
    await cluster.start({
      ...config,
      ...(isScaled && { joinTimeoutMs: STORE_JOIN_TIMEOUT_MS }),
      nodeName: config?.nodeName ?? 'guest',
    });
    const { joinTimeoutMs = CLUSTER_DEFAULTS.JOIN_TIMEOUT_MS } = config;
    const isConnected = () => cluster.getConnectedNodeCount() > 0;
    // A node may be busy because many guests start at once, so wait for the redial.
    if (!isConnected() && refusal().reason === 'busy')
      await until(isConnected, cluster, internals.clock, joinTimeoutMs);
    // With a store, a guest can post while no node runs, and links to the first that starts.
    // Require known kinds: with a wrong cluster name or database, nobody would read the posts.
    const { listed } = internals.actors;
    const isVacant = !isConnected() && mayBeAlone && failures.size === 0 && listed?.isVacant;
    if (isVacant && (await listed.hasKinds())) return cluster;
    if (!isConnected()) {
      const error = refusal();
      await cluster.stop();
      throw error;
    }
    await internals.actors.node.endpoints.whenAnnounced();
    // Several seeds may have answered, but a guest needs only one link.
    internals.actors.openLife?.links?.closeUnused();
    return cluster;
  } finally {
    subscription.unsubscribe();
  }
}

/** Resolves once the condition holds after an event, or after `withinMs`. */
function until(holds: () => boolean, { events$ }: LocalCluster, clock: Clock, withinMs: number) {
  return new Promise<void>((resolve) => {
    const finish = () => {
      subscription.unsubscribe();
      clock.clearTimeout(timer);
      resolve();
    };
    const check = () => {
      if (!subscription.closed && holds()) finish();
    };
    const timer = clock.setTimeout(finish, withinMs);
    // Queries reflect an event only at the end of its tick.
    const subscription = events$.subscribe(() => clock.endOfTurn(check));
    clock.endOfTurn(check);
  });
}
