/**
 * Links: a local actor ends when a linked actor, on any node, fails. Each of the two nodes monitors
 * the other's actor, so the link does not depend on the node that requested it.
 */
import { ActorLimitError, type ActorLinkReason, LinkedActorError } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { isActorNumber } from '../association/actor-table.ts';
import type { AskOptions, Association } from '../association/association.ts';
import type { ReplyTo } from '../association/reply-to.ts';
import {
  type AskHandlers,
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import type { LinkOutcome } from '../association/system-messages.ts';
import { Ref } from '../refs/ref.ts';
import type { DownReason } from './down.ts';
import type { IncomingMonitors } from './incoming-monitors.ts';
import { askAboutLink } from './linking.ts';
import type { OutgoingMonitors } from './outgoing-monitors.ts';

export interface LinkHost extends Pick<PartHost, 'table' | 'retryQueue'> {
  readonly outgoingMonitors: OutgoingMonitors;
  readonly incomingMonitors: IncomingMonitors;
  /** A reference to an actor of this node. */
  refTo(number: number): Ref;
  /** The association with the node of an actor. Undefined when that run of the node is gone. */
  openAssociation(other: Ref): Association | undefined;
}

interface Link {
  readonly endMonitor: () => void;
  /** The peer has confirmed the link. Before this, no caller knows that the link exists. */
  isConfirmed: boolean;
  /**
   * The reason why the link has failed, or null. It takes precedence over a confirmation from the
   * peer.
   */
  fault: ActorLinkReason | null;
}

export class Links extends NodePart<LinkHost> implements SystemPart {
  /** By the number of the local actor, then by the linked actor. */
  readonly #links = new Map<number, Map<string, Link>>();

  readonly asks = {
    link: aboutPair((number, other, replyTo) => this.#link(number, other, replyTo)),
    unlink: aboutPair((number, other) => this.#unlink(number, other)),
    /** Sent by the node of `other`, which monitors the local actor, or did until `other` ended. */
    linked: aboutPair((number, other, { from }) => this.#join(number, other, from, true)),
    unlinked: aboutPair((number, other) => this.#otherLeft(number, other)),
  } satisfies AskHandlers;

  /** The one-way forms, which undo a link whose request failed but may have taken effect. */
  readonly sends = {
    unlink: ([number, other]) => {
      if (!isActorNumber(number) || !(other instanceof Ref)) return;
      // Even if this node has no such link, the peer may still have its half, so the peer is asked
      // to remove it. But any node can send this message for any actor, so without a local link,
      // skip that request if messages are already queued for the peer.
      if (this.#linkOf(number, other) || !this.#hasQueued(other)) this.#undo(number, other);
    },
    unlinked: ([number, other]) => {
      if (isActorNumber(number) && other instanceof Ref) this.#otherLeft(number, other);
    },
  } satisfies SendHandlers;

  get size(): number {
    return [...this.#links.values()].reduce((sum, links) => sum + links.size, 0);
  }

  /** Removes the links of an ended actor. The other nodes learn of the end from their monitors. */
  ended(number: number): void {
    const links = this.#links.get(number);
    this.#links.delete(number);
    for (const { endMonitor } of links?.values() ?? []) endMonitor();
  }

  stopped(): void {
    for (const number of [...this.#links.keys()]) this.ended(number);
  }

  /**
   * Creates both halves of a link: a monitor on each node. The peer sends its `watch` message
   * before its reply, so both monitors exist when the reply arrives.
   */
  async #link(number: number, other: Ref, { from, timeoutMs }: ReplyTo): Promise<LinkOutcome> {
    const association = this.node.openAssociation(other);
    if (!association) return 'node_down';
    const joined = this.#join(number, other, from, false);
    if (joined !== 'done') return joined;
    const link = this.#linkOf(number, other);
    const answer = await this.#askPeer(association, 'linked', number, other, { timeoutMs });
    const outcome =
      answer === 'done' ? this.#outcomeOnceJoined(association, number, other, link) : answer;
    const present = this.#linkOf(number, other);
    if (outcome === 'done' && link) link.isConfirmed = true;
    // Undo the failed link, unless the peer has created a new link between the same actors in the
    // meantime.
    if (outcome !== 'done' && (!present || present === link)) this.#undo(number, other);
    return outcome;
  }

  /** Decides the outcome once the peer has made its half, and its earlier messages are handled. */
  #outcomeOnceJoined(
    association: Association,
    number: number,
    other: Ref,
    link: Link | undefined,
  ): LinkOutcome {
    if (link?.fault) return link.fault;
    if (!link || link !== this.#linkOf(number, other)) return 'done';
    // A missing monitor means that one of the two nodes refused it at `maxMonitors`.
    return this.node.incomingMonitors.isMonitoredBy(association, number) ? 'done' : 'full';
  }

  async #unlink(number: number, other: Ref): Promise<LinkOutcome> {
    this.#take(number, other)?.endMonitor();
    const association = this.node.openAssociation(other);
    // A link ends with the node of either actor.
    return association ? this.#askPeer(association, 'unlinked', number, other) : 'done';
  }

  async #askPeer(
    association: Association,
    verb: 'linked' | 'unlinked',
    number: number,
    other: Ref,
    options?: AskOptions,
  ): Promise<LinkOutcome> {
    const self = this.node.refTo(number);
    return (await askAboutLink(association, [verb, other.number, self], options)).outcome;
  }

  /** Removes the link on both nodes, even when many messages wait for the peer. */
  #undo(number: number, other: Ref): void {
    this.#take(number, other)?.endMonitor();
    const association = this.node.openAssociation(other);
    const self = this.node.refTo(number);
    if (association)
      this.node.retryQueue.sendToSystem(association, ['unlinked', other.number, self]);
  }

  #hasQueued(other: Ref): boolean {
    const association = this.node.openAssociation(other);
    return association !== undefined && this.node.retryQueue.count(association) > 0;
  }

  /** Makes the local half of a link. Its monitor counts against the limit of `requester`. */
  #join(number: number, other: Ref, requester: NodeId, isConfirmed: boolean): LinkOutcome {
    const { outgoingMonitors, retryQueue, table } = this.node;
    const association = this.node.openAssociation(other);
    if (!association) return 'node_down';
    // The retry queue may hold the removal of an earlier link, which would then remove the new
    // link.
    if (retryQueue.count(association) > 0) return 'overloaded';
    const localActor = table.get(number);
    // The local actor has already ended. The peer learns that from its own monitor, and handles it.
    if (!localActor) return 'done';
    if (localActor.isChild) return 'not_stoppable';
    const links = this.#links.get(number) ?? new Map<string, Link>();
    const key = keyOf(other);
    const present = links.get(key);
    if (present) {
      present.isConfirmed ||= isConfirmed;
      return 'done';
    }
    try {
      const handler = {
        down: (reason: DownReason, error: unknown) => this.#down(number, other, reason, error),
      };
      const endMonitor = outgoingMonitors.monitor(association, other.number, handler, requester);
      this.#links.set(number, links.set(key, { endMonitor, isConfirmed, fault: null }));
      return 'done';
    } catch (error) {
      return error instanceof ActorLimitError ? 'full' : 'overloaded';
    }
  }

  /** Handles the peer's removal of a link. A `link` call in progress fails, and may be retried. */
  #otherLeft(number: number, other: Ref): LinkOutcome {
    const link = this.#take(number, other);
    if (link) link.fault = 'overloaded';
    link?.endMonitor();
    return 'done';
  }

  #linkOf(number: number, other: Ref): Link | undefined {
    return this.#links.get(number)?.get(keyOf(other));
  }

  #take(number: number, other: Ref): Link | undefined {
    const link = this.#linkOf(number, other);
    const links = this.#links.get(number);
    links?.delete(keyOf(other));
    if (links?.size === 0) this.#links.delete(number);
    return link;
  }

  #down(number: number, other: Ref, reason: DownReason, error: unknown): void {
    const link = this.#take(number, other);
    if (!link || reason === 'normal' || reason === 'stopped') return;
    // The caller of `link` gets the error: the actors were never linked.
    if (reason === 'node_down' && !link.isConfirmed) {
      link.fault = 'node_down';
      return;
    }
    // The peer has refused the monitor, so this node would never learn of the actor's end.
    if (error instanceof ActorLimitError) {
      link.fault = 'full';
      // Remove both halves, since a link in one direction only would mislead.
      return this.#undo(number, other);
    }
    this.node.table.get(number)?.stop(new LinkedActorError(other.id, reason, { cause: error }));
  }
}

/** Makes the handler of an ask about an actor of this node and another actor. */
function aboutPair(
  run: (number: number, other: Ref, replyTo: ReplyTo) => LinkOutcome | Promise<LinkOutcome>,
) {
  return ([number, other]: readonly unknown[], replyTo: ReplyTo): void => {
    if (!isActorNumber(number) || !(other instanceof Ref)) return replyTo.fail('failed', 'no');
    const outcome = run(number, other, replyTo);
    if (typeof outcome === 'string') return replyTo.send(outcome);
    replyTo.hold(null);
    void outcome.then((later) => replyTo.send(later));
  };
}

function keyOf({ nodeId, uid, number }: Ref): string {
  return `${nodeId}/${uid}/${number}`;
}
