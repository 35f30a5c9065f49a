/** Finds the reachable nodes. A guest connects only to the nodes needed. */

import type { ActorInternals } from '../../actors/actor-owners.ts';
import type { Association } from '../../actors/association/association.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import type { NodeId } from '../../membership/node-id.ts';

/** `Cluster`, or a guest returned by `createGuest()`. */
export type ReadCluster = Pick<
  LocalCluster,
  'actors' | 'connect' | 'getNodeIds' | 'isNodeConnected'
>;

const CONNECT_MS = 2_000;
/**
 * A guest dials at most 8 nodes at a time. Further attempts would use up their `CONNECT_MS` while
 * they wait in its queue.
 */
const MAX_CONNECTS = 8;
/** How long to wait before trying an unreachable node again. */
const AGAIN_MS = 30_000;
/**
 * After this time, the remaining nodes are assumed to have taken over the shards and entities of a
 * lost node.
 */
const TAKEN_OVER_MS = 60_000;

export class Reach {
  readonly #cluster: ReadCluster;
  readonly #host: ActorInternals;
  /**
   * For each node, the time of the last connection attempt, and which run (lifetime) of the node
   * was known then.
   */
  readonly #tried = new Map<NodeId, { at: number; run: Association | undefined }>();
  /** When each node was last known to be a member of the cluster. */
  readonly #present = new Map<NodeId, number>();
  /**
   * The connection attempts in progress. Concurrent calls wait for them too, or they would miss
   * those nodes.
   */
  readonly #connecting = new Set<Promise<unknown>>();

  constructor(cluster: ReadCluster, host: ActorInternals) {
    this.#cluster = cluster;
    this.#host = host;
  }

  /**
   * The known nodes, or none while this node waits for `waitForNodes`. It answers no queries then,
   * and is dialling all nodes anyway.
   */
  get #nodeIds(): readonly NodeId[] {
    return this.#host.actors.isGathering ? [] : this.#cluster.getNodeIds();
  }

  get missing(): readonly NodeId[] {
    return this.#nodeIds.filter((id) => !this.#cluster.isNodeConnected(id));
  }

  /**
   * Returns the unreachable nodes that were members recently, and so may still run actors. Each
   * call also updates `#present`.
   */
  findUnheard(): readonly NodeId[] {
    const now = this.#host.clock.now();
    for (const id of this.#nodeIds) if (this.#runOf(id)) this.#present.set(id, now);
    for (const [id, at] of this.#present) if (now - at > TAKEN_OVER_MS) this.#present.delete(id);
    return this.missing.filter((id) => this.#present.has(id));
  }

  /** Waits for connections to new nodes. The result has the order of `only`. */
  async nodes(only?: readonly NodeId[]): Promise<readonly Association[]> {
    const now = this.#host.clock.now();
    const untried = this.missing.filter((id) => this.#isDue(id, now));
    for (const id of untried) this.#tried.set(id, { at: now, run: this.#runOf(id) });
    const options = { timeoutMs: CONNECT_MS };
    const connectNext = async (): Promise<void> => {
      for (let id = untried.shift(); id !== undefined; id = untried.shift()) {
        await this.#cluster.connect(id, options).catch(() => {});
      }
    };
    const own = Promise.all(Array.from({ length: MAX_CONNECTS }, connectNext));
    this.#connecting.add(own);
    await Promise.all(this.#connecting).finally(() => this.#connecting.delete(own));
    const run = this.#host.actors.openLife;
    const members = (run?.nodes() ?? []).map(({ id }) => id);
    return (only?.filter((id) => members.includes(id)) ?? members).flatMap((id) => {
      const node = run?.node.association(id);
      // Leave out guests, since they run nothing for the cluster.
      const isGuest = node?.isGuest || (run?.isGuest && id === run.self.id);
      return node && !isGuest ? [node] : [];
    });
  }

  /**
   * Whether to try connecting to a node now. One that has rejoined the cluster is tried without
   * waiting for `AGAIN_MS`.
   */
  #isDue(id: NodeId, now: number): boolean {
    const tried = this.#tried.get(id);
    if (tried === undefined || now - tried.at >= AGAIN_MS) return true;
    const run = this.#runOf(id);
    return run !== undefined && run !== tried.run;
  }

  #runOf(id: NodeId): Association | undefined {
    return this.#host.actors.openLife?.node.association(id);
  }
}
