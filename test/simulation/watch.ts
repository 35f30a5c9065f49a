/** What one run of a node has reported so far. */
import type { LocalCluster } from '../../src/api/cluster.ts';
import type { ClusterStatus } from '../../src/membership/node-info.ts';
import type { NodeClock } from '../../src/testing/clock/node-clock.ts';
import type { Member } from './member.ts';
import type { TappedLink } from './tapped-link.ts';
import type { Wiretap } from './wiretap.ts';

/** What one node reports about a peer. */
export interface Word {
  readonly id: string;
  readonly index: number;
  /** The uid of the peer's run with which a session is open. */
  uid: string | null;
  link: TappedLink | null;
  isUp: boolean;
  upAtMs: number;
  /** The uid of the peer's run that was reported as up. */
  upUid: string | null;
  isSuspect: boolean;
  /** Whether nodeUp was emitted to the user. */
  isTold: boolean;
  /** The deadline for a delayed nodeUp; null when it is not delayed. */
  heldUntilMs: number | null;
  /** The times of the ups and downs in the last minute. */
  transitionsMs: readonly number[];
  /**
   * Whether the peer last went down by leaving gracefully. Neither that nor its next connection
   * counts as flapping.
   */
  hasLeft: boolean;
  /** The deadline for the next dial; null when none is due. */
  redialByMs: number | null;
  /**
   * When the peer was lost, or was last dialled since then. It is null while the peer need not be
   * dialled.
   */
  dialledAtMs: number | null;
  /** When the last session ended because another one took its place. */
  replacedAtMs: number | null;
  /** The uid of the peer's run, if either side has disconnected on purpose. */
  hungUid: string | null;
  /**
   * When the node last reported a `link.fault`, which means that other nodes still reach the peer.
   */
  faultAtMs: number | null;
}

export class Watch {
  readonly member: Member;
  readonly cluster: LocalCluster;
  readonly clock: NodeClock;
  readonly tap: Wiretap;
  readonly words = new Map<string, Word>();
  /** The history of the node's health score. */
  readonly scores: { readonly atMs: number; readonly score: number }[] = [{ atMs: 0, score: 0 }];
  status: ClusterStatus = 'stopped';
  statusAtMs = 0;
  /** When the current run of the node began. */
  bornAtMs = 0;
  /** The latest ids from `connectedNodes$`; null without a subscriber. */
  streamed: readonly string[] | null = null;
  /** The node has reported something that has not been audited yet. */
  isDirty = true;
  /** When the next audit is due, unless the node reports something earlier. */
  lookAtMs = 0;

  constructor(member: Member, tap: Wiretap) {
    this.member = member;
    this.cluster = member.node.cluster;
    this.clock = member.node.clock;
    this.tap = tap;
  }

  get isRunning(): boolean {
    return this.status === 'running' && !this.clock.frozen;
  }

  word(id: string, index: number): Word {
    const known = this.words.get(id);
    if (known) return known;
    const word: Word = {
      id,
      index,
      uid: null,
      link: null,
      isUp: false,
      upAtMs: 0,
      upUid: null,
      isSuspect: false,
      isTold: false,
      heldUntilMs: null,
      transitionsMs: [],
      hasLeft: false,
      redialByMs: null,
      dialledAtMs: null,
      replacedAtMs: null,
      hungUid: null,
      faultAtMs: null,
    };
    this.words.set(id, word);
    return word;
  }

  /** The connected peers, sorted by id. */
  up(): Word[] {
    return [...this.words.values()]
      .filter(({ isUp }) => isUp)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  get score(): number {
    return this.scores.at(-1)?.score ?? 0;
  }

  /** The highest health score since that time. */
  scoreSince(atMs: number): number {
    let highest = this.score;
    for (let at = this.scores.length - 1; at >= 0; at -= 1) {
      const entry = this.scores[at];
      if (!entry) break;
      highest = Math.max(highest, entry.score);
      if (entry.atMs <= atMs) break;
    }
    return highest;
  }

  /**
   * Clears the records when the node has stopped. Its process may continue, and start the node
   * again.
   */
  forget(): void {
    this.words.clear();
    this.scores.splice(0, this.scores.length, { atMs: 0, score: 0 });
  }
}
