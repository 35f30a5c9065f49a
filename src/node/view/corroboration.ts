/**
 * Distinguishes a dead node from a broken link. Before a silent node is declared dead, this node
 * asks some peers when they last received something from it. A peer that has received something
 * since the request is a witness that the node is alive.
 */
import { inquiryMs } from '../../membership/liveness.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';

type Parts = Pick<BaseParts, 'clock' | 'config' | 'pings' | 'random' | 'sessions'>;

interface Inquiry {
  readonly uid: string;
  readonly askedAt: number;
  /**
   * The peers that were asked. Only they count, or a hostile member could vouch for a dead node.
   */
  readonly asked: ReadonlySet<NodeId>;
  readonly witnesses: Set<NodeId>;
}

/** The number of peers asked. One of them may share the broken path, but hardly ever all three. */
const ASKED = 3;
/**
 * The most concurrent pings for one peer's requests. Further requests are answered without a ping.
 */
const MAX_ASKED_BY_PEER = 32;

export class Corroboration extends Part<Parts> {
  /**
   * The open inquiries, by the id of the silent node. An inquiry ends when that node sends
   * something again, or its session ends.
   */
  readonly #inquiries = new Map<NodeId, Inquiry>();
  readonly #askedBy = new WeakMap<Session, number>();

  inquire(id: NodeId, uid: string): void {
    const { clock } = this.parts;
    const chosen = this.#chosen(id);
    const asked = new Set(chosen.map(({ peerId }) => peerId));
    this.#inquiries.set(id, { uid, askedAt: clock.now(), asked, witnesses: new Set() });
    for (const session of chosen) session.send({ type: 'contactAsked', id, uid });
  }

  /**
   * Repeats the requests to a peer with a new link, since the old link may have lost its answer.
   */
  askAgain(session: Session): void {
    for (const [id, { uid, asked }] of this.#inquiries) {
      if (asked.has(session.peerId)) session.send({ type: 'contactAsked', id, uid });
    }
  }

  isAsking(id: NodeId): boolean {
    return this.#inquiries.has(id);
  }

  /** Ends the inquiry. Returns the peers that have received from this run since the request. */
  conclude(id: NodeId, uid: string): readonly NodeId[] {
    const inquiry = this.#inquiries.get(id);
    this.#inquiries.delete(id);
    if (inquiry?.uid !== uid) return [];
    return [...inquiry.witnesses].filter((witness) => this.parts.sessions.with(witness)).sort();
  }

  /** Answers the request of a peer, after one more ping to the silent node. */
  asked(by: Session, id: NodeId, uid: string): void {
    const { sessions, pings, clock, config } = this.parts;
    const subject = sessions.with(id);
    if (subject?.peerUid !== uid) return by.send({ type: 'contact', id, uid, ageMs: -1 });
    const answer = () => {
      const ageMs = clock.now() - subject.liveness.lastReceivedAt;
      // Answer over the asker's current link, which may have replaced that of the request.
      const present = sessions.with(by.peerId);
      const asker = present?.peerUid === by.peerUid ? present : by;
      asker.send({ type: 'contact', id, uid, ageMs });
    };
    const open = this.#askedBy.get(by) ?? 0;
    const answered = () => {
      this.#askedBy.set(by, (this.#askedBy.get(by) ?? 1) - 1);
      answer();
    };
    const timeoutMs = inquiryMs(config.silenceLimitMs);
    if (open >= MAX_ASKED_BY_PEER || !pings.send(subject, timeoutMs, answered)) return answer();
    this.#askedBy.set(by, open + 1);
  }

  answered(by: Session, id: NodeId, uid: string, ageMs: number): void {
    const inquiry = this.#inquiries.get(id);
    if (!inquiry?.asked.has(by.peerId) || inquiry.uid !== uid || ageMs < 0) return;
    if (this.parts.clock.now() - ageMs < inquiry.askedAt) return;
    inquiry.witnesses.add(by.peerId);
  }

  #chosen(id: NodeId): Session[] {
    const { sessions, random } = this.parts;
    const others = sessions.ofNodes.filter(
      ({ peerId, liveness }) => peerId !== id && liveness.verdict === 'fresh',
    );
    const chosen: Session[] = [];
    while (chosen.length < ASKED && others.length > 0) {
      chosen.push(...others.splice(Math.floor(random.float() * others.length), 1));
    }
    return chosen;
  }
}
