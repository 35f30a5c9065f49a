/** Chooses the node for a new actor. */
import type { NodeId } from '../membership/node-id.ts';
import type { NodeInfo } from '../membership/node-info.ts';
import type { Association } from './association/association.ts';
import type { SystemPart } from './association/system.ts';

/**
 * Where to spawn an actor: a node id; 'local' for this node; 'any' for a random node; 'least' for
 * the node with the fewest actors; or a function that chooses. The function receives this node
 * first, then the connected nodes.
 */
export type Placement =
  NodeId | 'local' | 'any' | 'least' | ((nodes: readonly NodeInfo[]) => NodeId);

export class Placements implements SystemPart {
  readonly #random: () => number;
  /** The actors spawned on each node since it last reported its count of actors. */
  readonly #added = new Map<NodeId, { readonly reported: number; readonly added: number }>();

  /** `random`: uniform in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** The nodes to try, in this order. `nodes` begins with this node. */
  candidates(on: Placement, nodes: readonly NodeInfo[]): readonly NodeId[] {
    if (typeof on === 'function') return [on(nodes)];
    const ids = nodes.map(({ id }) => id);
    if (on === 'local') return ids.slice(0, 1);
    if (on === 'any') return this.anyOf(ids);
    if (on !== 'least') return [on];
    const load = (node: NodeInfo) => node.processCount + this.#addedTo(node);
    return [...nodes].sort((a, b) => load(a) - load(b)).map(({ id }) => id);
  }

  /** All the ids, rotated to begin at a random one. */
  anyOf(ids: readonly NodeId[]): readonly NodeId[] {
    const first = Math.floor(this.#random() * ids.length);
    return [...ids.slice(first), ...ids.slice(0, first)];
  }

  /**
   * Counts a spawn on the node. Nodes report their number of actors only with heartbeats, so
   * without this, 'least' would keep choosing the same node until its next heartbeat.
   */
  starting(node: NodeInfo | undefined): void {
    if (node) this.#add(node, 1);
  }

  /** Undoes `starting` for a spawn that failed. */
  refused(node: NodeInfo | undefined): void {
    if (node && this.#addedTo(node) > 0) this.#add(node, -1);
  }

  #add(node: NodeInfo, count: number): void {
    const added = this.#addedTo(node) + count;
    if (added > 0) this.#added.set(node.id, { reported: node.processCount, added });
    else this.#added.delete(node.id);
  }

  lost({ nodeId }: Pick<Association, 'nodeId'>): void {
    this.#added.delete(nodeId);
  }

  #addedTo({ id, processCount }: NodeInfo): number {
    const known = this.#added.get(id);
    return known?.reported === processCount ? known.added : 0;
  }
}
