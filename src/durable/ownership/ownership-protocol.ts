import type { Clock } from '../../ports.ts';
import type { LeaseId } from '../store/entity-store.ts';
import type { Balancer } from './balancer.ts';
import type { ClonedStoreDetector } from './cloned-store.ts';
import type { LeaseTable } from './lease-table.ts';
import { type OwnershipMessage, readMessage } from './messages.ts';
import type { Peers } from './peers.ts';
import type { ReachWatch } from './reach-watch.ts';
import type { RenewalLoop } from './renewal-loop.ts';
import type { ShardTable } from './shard-table.ts';
import type { Suspicion } from './suspicion.ts';
import type { WorkStealing } from './work-stealing.ts';

export interface OwnershipProtocolNeeds {
  readonly clock: Clock;
  readonly shards: ShardTable;
  /** The number of shards of each kind. */
  readonly shardCount: number;
  readonly leases: LeaseTable;
  readonly peers: Peers;
  readonly reach: ReachWatch;
  readonly clonedStores: ClonedStoreDetector;
  readonly renewals: RenewalLoop;
  readonly balancer: Balancer;
  readonly suspicion: Suspicion;
  readonly stealing: WorkStealing | undefined;
}

/** Sends ownership messages to the other nodes, and handles theirs. */
export class OwnershipProtocol {
  readonly #needs: OwnershipProtocolNeeds;
  #hasReportedOutage = false;

  constructor(needs: OwnershipProtocolNeeds) {
    this.#needs = needs;
  }

  /**
   * Sends a `hello` with this node's lease id to one node, or to all nodes if `node` is null. The
   * receiver answers with its own `hello`, unless `isReply` is set.
   */
  greet(node: string | null, isReply = false): void {
    const { leases, peers, reach } = this.#needs;
    const isAway = reach.reach.state === 'away';
    this.#hasReportedOutage ||= isAway;
    peers.send({ type: 'hello', life: leases.own, isReply, ...(isAway && { isAway }) }, node);
    // Repeat that this node is leaving. A node that has joined since the first announcement has
    // missed it, and would hand shards back to this node.
    if (leases.own !== null && leases.isLeaving(leases.own))
      peers.send({ type: 'leaving', life: leases.own }, node);
  }

  /**
   * Called after each successful lease renewal. If this node has told its peers that it cannot
   * reach the store, it now tells them that it can.
   */
  renewed(): void {
    if (!this.#hasReportedOutage) return;
    this.#hasReportedOutage = false;
    this.greet(null, true);
  }

  /**
   * Sends a `hello` to each connected peer that has a lease in the store, but has not announced it
   * to this node. The peer's own `hello` may have been lost, and this one makes it reply with
   * another.
   */
  greetUnknown(): void {
    const { leases, peers } = this.#needs;
    for (const { name } of leases.staying) {
      const isKnown = peers.leaseIdsOf(name).some((leaseId) => leases.get(leaseId) !== undefined);
      if (peers.has(name) && !isKnown) this.greet(name);
    }
  }

  peerUp(node: string): void {
    const { peers } = this.#needs;
    peers.add(node, null);
    this.greet(node);
  }

  peerGone(node: string, isGuest: boolean): void {
    const { peers, renewals } = this.#needs;
    const known = peers.leaseIdsOf(node);
    peers.remove(node);
    // The code below protects this node's lease from the peer, and ends the peer's lease if it has
    // died. Neither is needed for a peer without a lease, such as a guest (a client that is not a
    // node) or a node that has shut down gracefully.
    if (isGuest || known.length === 0) return;
    // The peer may still be running and suspect that this node has died. Renew the lease rapidly,
    // so that the peer sees in the store that this node is alive.
    renewals.renewRapidly();
    void this.#probe(node, known);
  }

  /**
   * Handles a message from a peer. A message that this release cannot parse, such as a new type
   * from a later release, is ignored.
   */
  receive(message: unknown, from: string): void {
    const known = readMessage(message);
    if (known !== null) this.#handle(known, from);
  }

  /** Handles a report that a lease has ended. Reads the shard map to claim the freed shards. */
  ended(leaseId: LeaseId): void {
    const { leases, peers, renewals, balancer } = this.#needs;
    peers.forget(leaseId);
    // Only the store can confirm that this node's own lease has ended, so renew to find out.
    if (leaseId === leases.own) return renewals.renewRapidly();
    leases.end(leaseId);
    balancer.refreshMap();
  }

  #handle(message: OwnershipMessage, from: string): void {
    const { leases, balancer } = this.#needs;
    switch (message.type) {
      case 'hello':
        if (message.life !== null)
          this.#needs.clonedStores.greeted(message.life, message.isAway === true);
        return this.#handleHello(from, message.life, message.isReply);
      case 'owner':
        return this.#learn(message);
      case 'leaving':
        leases.leave(message.life);
        return balancer.scheduleRebalance();
      case 'ended':
        return this.ended(message.life);
      case 'backlog':
      case 'steal':
        return this.#needs.stealing?.receive(message);
      case 'suspected':
        return this.#handleSuspicion(message.life, from);
    }
  }

  #handleHello(node: string, leaseId: LeaseId | null, isReply: boolean): void {
    const { leases, peers, renewals, balancer } = this.#needs;
    peers.add(node, leaseId);
    // Renew this node's lease, because a renewal also returns the peer's lease row, which lists the
    // kinds that the peer serves. Skip this if the `hello` is a reply and the row is already known.
    if (leaseId !== null && !(isReply && leases.get(leaseId))) void renewals.renew();
    if (isReply) return balancer.scheduleRebalance();
    this.greet(node, true);
    // Read the shard map, because ownership messages may have been lost while this peer was not
    // connected.
    balancer.refreshMap();
  }

  #learn({ life, shards }: Extract<OwnershipMessage, { type: 'owner' }>): void {
    for (const [kind, shard, epoch] of shards) {
      if (shard >= this.#needs.shardCount) continue;
      this.#needs.shards.learn({ kind, shard, epoch, leaseId: life });
    }
    this.#needs.balancer.scheduleRebalance();
  }

  /**
   * Handles a peer's suspicion that the holder of a lease is dead. If this node is the holder, it
   * renews rapidly, so that the peer sees in the store that it is alive. Otherwise it forwards the
   * message to the holder.
   */
  #handleSuspicion(leaseId: LeaseId, from: string): void {
    const { leases, peers, renewals } = this.#needs;
    if (leaseId === leases.own) return renewals.renewRapidly();
    const node = peers.nodeOf(leaseId);
    if (node !== null && node !== from) peers.send({ type: 'suspected', life: leaseId }, node);
  }

  async #probe(node: string, leaseIds: readonly LeaseId[]): Promise<void> {
    const { clock, peers, suspicion } = this.#needs;
    const sinceMs = clock.now();
    const isListening = await peers.probe(node);
    if (isListening || peers.has(node)) return;
    for (const leaseId of leaseIds) void suspicion.refused(leaseId, sinceMs);
  }
}
