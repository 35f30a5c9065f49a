/** Guests: programs that use a cluster from outside. Their nodes listen nowhere. */

import { ActorsOwner } from '../actors/actor-owners.ts';
import {
  ConnectError,
  type ConnectReason,
  InvalidClusterConfigError,
  mostInformative,
} from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { CLUSTER_DEFAULTS } from '../limits.ts';
import type { Clock, ClusterStore } from '../ports.ts';
import { LocalCluster } from './cluster.ts';
import { systemPorts } from './config/cluster-ports.ts';
import type { ClusterConfig } from './config/config.ts';

const LISTENING = ['host', 'port', 'advertiseHost', 'advertisePort'] as const;

type GuestOptions = Omit<ClusterConfig, 'nodeName' | 'ifRunning' | (typeof LISTENING)[number]> & {
  /** The prefix of the name in the guest's id. Default 'guest'. */
  readonly nodeName?: string | undefined;
};

export interface GuestConfig extends GuestOptions {
  /** At least one node of the cluster, as for `Cluster.start`. */
  readonly seeds: string | readonly string[];
}

export interface StoreGuestConfig extends GuestOptions {
  /**
   * The cluster's store, in which the guest finds the addresses of the nodes. The guest writes to
   * it only when it posts to a kind that no node serves.
   */
  readonly store: ClusterStore;
}

export type AnyGuestConfig = GuestConfig | StoreGuestConfig;

/**
 * Joins a cluster as a guest (a client). A guest reaches actors, names, groups, keys and entities
 * like a node, but no node dials, reports or awaits a guest. A guest keeps a link to one node, and
 * opens more links for messages to further nodes. Resolves once the guest knows all nodes and
 * names. It also resolves while no node runs, if the cluster has served entities from the `store`:
 * the guest can then post. The returned object has the members of `Cluster`.
 *
 * @throws ConnectError when no seed leads to a node that accepts the guest: `version` for an older
 * release, `busy` at `limits.maxGuests`
 * @throws InvalidClusterConfigError, ClusterStartError (`store`)
 */
export function createGuest(config: AnyGuestConfig): Promise<LocalCluster> {
  return joinAsGuest(new LocalCluster({ ...systemPorts(), isGuest: true }), config);
}

/**
 * `cluster` is a new object with the port `isGuest`. Without `mayBeAlone`, the call rejects when
 * the store lists no running node.
 */
export async function joinAsGuest(
  cluster: LocalCluster,
  config: AnyGuestConfig,
  { mayBeAlone = true } = {},
): Promise<LocalCluster> {
  const needless = LISTENING.find((name) => fieldsOf(config)[name] !== undefined);
  if (needless)
    throw new InvalidClusterConfigError(`a guest does not listen on a port: leave out ${needless}`);
  const inside = ActorsOwner.internals(cluster.actors);
  if (!inside) throw new InvalidClusterConfigError('the cluster has no actors');
  const failures = new Map<ConnectReason, string | undefined>();
  /** Why no node has taken the guest. */
  const refusal = () => {
    const listed = inside.actors.listed?.problem;
    if (failures.size === 0 && listed instanceof ConnectError) return listed;
    const reason = mostInformative([...failures.keys()]) ?? 'timeout';
    return new ConnectError(String(config.seeds), reason, failures.get(reason));
  };
  const watched = cluster.events$.subscribe((event) => {
    if (event.type === 'peer.refused') failures.set(event.reason, event.detail);
    if (event.type === 'seed.unreachable' && !failures.has(event.failure)) {
      failures.set(event.failure, undefined);
    }
  });
  try {
    await cluster.start({ ...config, nodeName: config?.nodeName ?? 'guest' });
    const { joinTimeoutMs = CLUSTER_DEFAULTS.JOIN_TIMEOUT_MS } = config;
    const isMet = () => cluster.getConnectedNodeCount() > 0;
    // Many guests may start at once. A busy node is dialled again.
    if (!isMet() && refusal().reason === 'busy')
      await until(isMet, cluster, inside.clock, joinTimeoutMs);
    // A guest of a store can post without a node, and links to the first node that starts.
    // With a wrong cluster name or database, it would store posts that no node ever reads.
    const { listed } = inside.actors;
    const isVacant = !isMet() && mayBeAlone && failures.size === 0 && listed?.isVacant;
    if (isVacant && (await listed.hasKinds())) return cluster;
    if (!isMet()) {
      const error = refusal();
      await cluster.stop();
      throw error;
    }
    await inside.actors.node.endpoints.whenAnnounced();
    // Several seeds may have answered.
    inside.actors.openLife?.links?.closeUnused();
    return cluster;
  } finally {
    watched.unsubscribe();
  }
}

/** Resolves once the condition holds after an event, or when the time is over. */
function until(holds: () => boolean, { events$ }: LocalCluster, clock: Clock, withinMs: number) {
  return new Promise<void>((resolve) => {
    const finish = () => {
      watched.unsubscribe();
      clock.clearTimeout(timer);
      resolve();
    };
    const look = () => {
      if (!watched.closed && holds()) finish();
    };
    const timer = clock.setTimeout(finish, withinMs);
    // Queries agree with an event by the end of its turn.
    const watched = events$.subscribe(() => clock.endOfTurn(look));
    clock.endOfTurn(look);
  });
}
