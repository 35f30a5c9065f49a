/**
 * Decides which handshake goes first when two nodes dial each other at once.
 *
 * The connection dialled by the node with the smaller id wins. That node alone decides, so the two
 * sides need no negotiation. While its own dial is committed, it parks the peer's handshake, and
 * answers `lost` once the dial has won. The node with the larger id never parks an inbound
 * handshake behind its dial. The losing connection never carries data, so no data has to move.
 */
import type { NodeId } from '../../membership/node-id.ts';
import type { Clock, Timer } from '../../ports.ts';

export interface Contender {
  readonly role: 'dial' | 'accept';
  /** Lets the handshake proceed: a dial sends its proof, and an acceptance its answer. */
  go(): void;
  /** Another handshake with the same peer has become the session. */
  lost(): void;
  /** The competing handshake took too long. */
  expired(): void;
}

interface Contest {
  readonly committed: Contender[];
  readonly parked: Map<Contender, Timer>;
}

export class Arbiter {
  readonly #self: NodeId;
  readonly #clock: Clock;
  readonly #maxParkMs: number;
  readonly #contests = new Map<NodeId, Contest>();

  constructor(self: NodeId, clock: Clock, maxParkMs: number) {
    this.#self = self;
    this.#clock = clock;
    this.#maxParkMs = maxParkMs;
  }

  /** Calls `go` at once or later, or `lost`, or `expired`: at most one of them, and once. */
  enter(peer: NodeId, contender: Contender): void {
    const contest: Contest = this.#contests.get(peer) ?? { committed: [], parked: new Map() };
    this.#contests.set(peer, contest);
    if (this.#mayGo(peer, contest, contender)) {
      contest.committed.push(contender);
      contender.go();
      return;
    }
    const timer = this.#clock.setTimeout(
      () => this.#expire(peer, contest, contender),
      this.#maxParkMs,
    );
    contest.parked.set(contender, timer);
  }

  /** The handshake of the contender has ended. With `won` it has become the session. */
  leave(peer: NodeId, contender: Contender, won: boolean): void {
    const contest = this.#contests.get(peer);
    if (!contest) return;
    this.#unpark(contest, contender);
    const at = contest.committed.indexOf(contender);
    if (at >= 0) contest.committed.splice(at, 1);
    for (const waiting of [...contest.parked.keys()]) {
      if (!contest.parked.has(waiting)) continue;
      if (won) {
        this.#unpark(contest, waiting);
        waiting.lost();
      } else if (this.#mayGo(peer, contest, waiting)) {
        this.#unpark(contest, waiting);
        contest.committed.push(waiting);
        waiting.go();
      }
    }
    this.#tidy(peer, contest);
  }

  /** Ends a wait. A parked acceptance is already authenticated, so it displaces stalled dials. */
  #expire(peer: NodeId, contest: Contest, contender: Contender): void {
    contest.parked.delete(contender);
    const dials = contest.committed.filter(({ role }) => role === 'dial');
    if (contender.role === 'accept' && dials.length === contest.committed.length) {
      // Commit the acceptance first. Otherwise the end of a dial would let a parked dial go too.
      contest.committed.push(contender);
      for (const dial of dials) {
        contest.committed.splice(contest.committed.indexOf(dial), 1);
        dial.expired();
      }
      contender.go();
      return;
    }
    this.#tidy(peer, contest);
    contender.expired();
  }

  #mayGo(peer: NodeId, contest: Contest, contender: Contender): boolean {
    if (contender.role === 'dial') return contest.committed.length === 0;
    return !contest.committed.some(({ role }) => role === 'accept' || this.#self < peer);
  }

  #unpark(contest: Contest, contender: Contender): void {
    this.#clock.clearTimeout(contest.parked.get(contender));
    contest.parked.delete(contender);
  }

  #tidy(peer: NodeId, contest: Contest): void {
    if (contest.committed.length === 0 && contest.parked.size === 0) this.#contests.delete(peer);
  }
}
