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
import { ArrivalHistory, type PhiSettings, phiLimitMs } from '../../membership/phi.ts';

/** The silence limit: fixed for all peers, or learned from each peer's heartbeat intervals. */
export interface LivenessRules {
  readonly heartbeatIntervalMs: number;
  readonly silenceLimitMs: number;
  /** The phi accrual failure detector. If null, the fixed `silenceLimitMs` applies. */
  readonly phi: PhiSettings | null;
}

const NO_PAUSES: Pauses = { longestMs: 0, sumMs: 0 };

/** Tracks when a session last received from its peer, and judges the peer's silence. */
export class PeerLiveness {
  readonly #rules: LivenessRules;
  readonly #arrivals: ArrivalHistory | null;
  /** The monotonic time of the last verified record, from which silence is measured. */
  #lastReceivedAt: number;
  #lastBeatAt: number | null = null;
  #awakeSince = Number.NEGATIVE_INFINITY;
  #pauses = NO_PAUSES;
  /** How long the peer had received nothing from this node, according to its last heartbeat. */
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
    // Ignore the peer's report if it covers a pause of this process, which explains the silence.
    this.#reverseSilenceMs = now - reverseSilenceMs > this.#awakeSince ? reverseSilenceMs : 0;
  }

  /** Records a pause of this process, which must not count as silence of the peer. */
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

  /** A fast path that is true for nearly every check. Always false with phi accrual. */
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
