import {
  creditMs,
  type Evidence,
  isPlainlyFresh,
  judge,
  overAfterMs,
  type Pauses,
  type Tolerance,
  type Verdict,
} from '../../membership/liveness.ts';
import { ArrivalHistory, type PhiOptions, phiLimitMs } from '../../membership/phi.ts';

/** The limits of silence: T for all peers, or a limit learned from the rhythm of each peer. */
export interface LivenessRules {
  readonly heartbeatIntervalMs: number;
  readonly silenceLimitMs: number;
  /** Null: only T counts. */
  readonly phi: PhiOptions | null;
}

const NO_PAUSES: Pauses = { longestMs: 0, sumMs: 0 };

/** The signs of life of a peer over one session, and its silence. */
export class PeerLiveness {
  readonly #rules: LivenessRules;
  readonly #arrivals: ArrivalHistory | null;
  /** The monotonic time of the last verified record. All limits start here. */
  #lastReceivedAt: number;
  #lastBeatAt: number | null = null;
  #awakeSince = Number.NEGATIVE_INFINITY;
  #pauses = NO_PAUSES;
  /** How long the peer had received nothing from this node, by its last heartbeat. */
  #reverseSilenceMs = 0;
  /** The last verdict acted upon. */
  verdict: Exclude<Verdict, 'over'> = 'fresh';

  constructor(rules: LivenessRules, now: number) {
    this.#rules = rules;
    this.#lastReceivedAt = now;
    this.#arrivals = rules.phi ? new ArrivalHistory(rules.heartbeatIntervalMs) : null;
  }

  get lastReceivedAt(): number {
    return this.#lastReceivedAt;
  }

  record(now: number): void {
    this.#lastReceivedAt = now;
    this.#pauses = NO_PAUSES;
  }

  beat(now: number, reverseSilenceMs: number): void {
    if (this.#lastBeatAt !== null) this.#arrivals?.add(now - this.#lastBeatAt);
    this.#lastBeatAt = now;
    // A complaint caused by a pause of this process does not count, at any time.
    this.#reverseSilenceMs = now - reverseSilenceMs > this.#awakeSince ? reverseSilenceMs : 0;
  }

  /** This process stood still for `pauseMs`, so this silence counts against no peer. */
  paused(pauseMs: number, now: number): void {
    const { longestMs, sumMs } = this.#pauses;
    this.#pauses = { longestMs: Math.max(longestMs, pauseMs), sumMs: sumMs + pauseMs };
    this.#awakeSince = now;
    this.#reverseSilenceMs = 0;
    this.#lastBeatAt = null;
  }

  /** The time since the last record, without pauses of this process. */
  silenceMs(now: number): number {
    const silenceMs = now - this.#lastReceivedAt;
    return Math.max(0, silenceMs - creditMs(this.#pauses, this.#rules.silenceLimitMs));
  }

  /** A cheap test, true for nearly every look at a session. Not usable with a learned limit. */
  isPlainlyFresh(now: number): boolean {
    if (this.#rules.phi || this.verdict !== 'fresh') return false;
    return isPlainlyFresh(now - this.#lastReceivedAt, this.#reverseSilenceMs, this.#rules);
  }

  judge(now: number, score: number): Verdict {
    return judge(this.#evidence(now), this.#tolerance(score));
  }

  /** The time at which further silence makes the peer `down`. */
  overAt(score: number): number {
    const { limitMs } = this.#tolerance(score);
    return this.#lastReceivedAt + overAfterMs(limitMs, this.#pauses, score);
  }

  #evidence(now: number): Evidence {
    const silenceMs = now - this.#lastReceivedAt;
    return { silenceMs, pauses: this.#pauses, reverseSilenceMs: this.#reverseSilenceMs };
  }

  #tolerance(score: number): Tolerance {
    const { heartbeatIntervalMs: intervalMs, silenceLimitMs, phi } = this.#rules;
    const limitMs =
      phi && this.#arrivals ? phiLimitMs(this.#arrivals.arrivals, phi) : silenceLimitMs;
    return { intervalMs, limitMs, score };
  }
}
