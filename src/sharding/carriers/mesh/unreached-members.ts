/**
 * Tracks the members of a service to which this node has no link, but which its peers still reach.
 * They keep their shards, because otherwise one broken link would give a key two owners.
 *
 * The node asks a few peers (witnesses) when it joins, when it loses a member, and when a peer says
 * that such a member has asked about it. It then polls for as long as they report any member.
 */
import * as v from 'valibot';
import type { ActorNode } from '../../../actors/actor-node.ts';
import type { Association } from '../../../actors/association/association.ts';
import type { Endpoint } from '../../../actors/endpoints/endpoints.ts';
import { MOVES } from '../../../limits/moves.ts';
import type { NodeId } from '../../../membership/node-id.ts';
import type { Timer } from '../../../ports.ts';
import { type Notice, readNotice } from './notice.ts';

/** One witness may lack the link too, but hardly ever all three. */
const WITNESSES = 3;
/** The longest wait for a witness, and the longest interval between two polls. */
const POLL_MS = 1_000;

const ANSWER = v.array(v.tuple([v.string(), v.custom<Uint8Array>(ArrayBuffer.isView)]));

export type Member = Pick<Notice, 'services' | 'shards' | 'isSending'> & {
  readonly nodeId: string;
};

export class UnreachedMembers {
  readonly #node: ActorNode;
  readonly #kind: string;
  readonly #changed: () => void;
  /** The last answer of each witness. */
  readonly #answers = new Map<Association, readonly Member[]>();
  /** The members that this node has just lost. They count until the witnesses have answered. */
  readonly #lost = new Set<Member>();
  #delayMs: number = MOVES.absencePollMs;
  #timer: Timer = null;
  #isOver = false;

  constructor(node: ActorNode, kind: string, changed: () => void) {
    this.#node = node;
    this.#kind = kind;
    this.#changed = changed;
  }

  /** A member's own announcement overrides what witnesses say about it. */
  get all(): readonly Member[] {
    return this.#reported.filter(({ nodeId }) => {
      const association = this.#node.association(nodeId as NodeId);
      const endpoints = association ? [...this.#node.endpoints.of(association)] : [];
      return !endpoints.some(({ kind }) => kind === this.#kind);
    });
  }

  /** Whether an unreached member is stopping. It serves no shard, but still has states of some. */
  get isOneLeaving(): boolean {
    return this.all.some(({ isSending }) => isSending);
  }

  get #reported(): readonly Member[] {
    return [...this.#lost, ...[...this.#answers.values()].flat()];
  }

  get #peers(): readonly Association[] {
    return [...this.#node.linked()].filter(({ isGuest }) => !isGuest);
  }

  get #witnesses(): readonly Association[] {
    return this.#peers
      .filter(({ nodeId }) => !this.#node.host.isSuspect(nodeId))
      .slice(0, WITNESSES);
  }

  /** The link to the endpoint's node has ended. */
  lost({ association, notice }: Endpoint): void {
    const member = { ...readNotice(notice), nodeId: association.nodeId };
    // A node that stops gracefully has left its services before.
    if (member.services.length === 0 || association.isGuest) return;
    this.#lost.add(member);
    // After a crash, a witness may notice a moment later than this node, so ask again soon.
    this.#delayMs = MOVES.absencePollMs;
    void this.ask(member);
  }

  /** A member that lacks a link to this node has asked a witness. */
  missed(): void {
    if (this.#reported.length === 0) void this.ask();
  }

  /** Resolves to true if a witness has answered, and no member is unreached. */
  async ask(lost?: Member): Promise<boolean> {
    const unreached = new Set(this.all.map(({ nodeId }) => nodeId));
    const known = this.#peers.map(({ nodeId }) => nodeId).filter((id) => !unreached.has(id));
    const asked = this.#witnesses;
    const answered = await Promise.all(asked.map((witness) => this.#askWitness(witness, known)));
    if (lost) this.#lost.delete(lost);
    // A witness that has just gone still counts until its successor has been asked.
    const witnesses = [...asked, ...this.#witnesses];
    for (const each of this.#answers.keys())
      if (!witnesses.includes(each)) this.#answers.delete(each);
    const { clock } = this.#node.ports;
    clock.clearTimeout(this.#timer);
    if (this.#isOver) return false;
    this.#changed();
    if (this.#reported.length === 0) return answered.includes(true);
    this.#timer = clock.setTimeout(() => void this.ask(), this.#delayMs);
    this.#delayMs = Math.min(2 * this.#delayMs, POLL_MS);
    return false;
  }

  over(): void {
    this.#isOver = true;
    this.#node.ports.clock.clearTimeout(this.#timer);
  }

  /** A witness that does not answer keeps its last answer until it is suspect. */
  async #askWitness(witness: Association, known: readonly string[]): Promise<boolean> {
    try {
      const answer = await witness.askSystem(['station.others', this.#kind, ...known], {
        timeoutMs: POLL_MS,
      });
      const members = v
        .parse(ANSWER, answer)
        .map(([nodeId, notice]) => ({ ...readNotice(notice), nodeId }));
      this.#answers.set(
        witness,
        members.filter((member) => member.services.length > 0 || member.isSending),
      );
      return true;
    } catch {
      // A stopping node refuses the question.
      return false;
    }
  }
}
