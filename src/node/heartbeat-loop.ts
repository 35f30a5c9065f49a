/**
 * Sends heartbeats and notices silence, with one timer per node.
 *
 * The timer fires at the earliest deadline, and at most one tick ahead. Silence is never judged in
 * the turn of the timer. After a pause, timers run before sockets are read, so the verdict waits
 * for one poll. A late timer first credits its delay to every session.
 */

import {
  fellSilent,
  HEALTHY,
  type Health,
  intervalPassed,
  troubled,
} from '../membership/health.ts';
import { isPause, nextBeatMs, sweepTickMs } from '../membership/liveness.ts';
import type { Timer } from '../ports.ts';
import { Part } from './charts/part.ts';
import type { NodeParts } from './parts.ts';
import type { Session } from './session/session.ts';

/** The parts that the timer drives, and those that judge silence. */
export type HeartbeatParts = Pick<
  NodeParts,
  | ('clock' | 'config' | 'counters' | 'event' | 'peers' | 'random' | 'sessions')
  | ('damper' | 'dialAddresses' | 'exchange' | 'guestLinks' | 'rotation' | 'seeds')
  | ('corroboration' | 'members' | 'pings' | 'renewals' | 'sessionLifecycle')
>;

/** Real timers are not more precise. */
const MIN_SWEEP_MS = 1;
/** After this many long turns, a process without any break judges its sessions all the same. */
const MAX_LOOKS = 4;

export class HeartbeatLoop extends Part<HeartbeatParts> {
  readonly #clock = this.parts.clock;
  readonly #intervalMs = this.parts.config.heartbeatIntervalMs;
  readonly #tickMs = sweepTickMs(this.#intervalMs);
  #health = HEALTHY;
  #timer: Timer = null;
  readonly #createdAt = this.#clock.now();
  #dueAt = this.#createdAt + this.parts.random.float() * this.#tickMs;
  #beatAt =
    this.#createdAt + nextBeatMs(this.#createdAt - this.#clock.machineStartedAt, this.#intervalMs);
  #isRunning = false;

  start(): void {
    this.#isRunning = true;
    this.#timer = this.#clock.setTimeout(() => this.#wake(), this.#dueAt - this.#clock.now());
  }

  stop(): void {
    this.#isRunning = false;
    this.#clock.clearTimeout(this.#timer);
  }

  /** This node had to refute its own death, since its peers received nothing from it. */
  refuted(): void {
    this.#setHealth(troubled(this.#health));
  }

  #setHealth(health: Health): void {
    const { score } = this.#health;
    this.#health = health;
    if (health.score === score) return;
    this.parts.event({ type: 'health.changed', score: health.score });
  }

  #wake(): void {
    const now = this.#clock.now();
    const wasPaused = this.#creditIfPaused(now - this.#dueAt);
    if (now >= this.#beatAt) this.#beat(now, wasPaused);
    // Heartbeats to hundreds of peers take time. This is work, not a delay of the next step.
    const spokenAt = this.#clock.now();
    const mustLook = this.#creditIfPaused(spokenAt - now) || wasPaused;
    // Mostly no session is near a verdict, so no read has to come first.
    if (!mustLook && this.#isQuiet(spokenAt)) this.#sleep(spokenAt);
    else this.#clock.afterPoll(() => this.#look(spokenAt));
  }

  #beat(now: number, wasPaused: boolean): void {
    const { config, counters, exchange, pings, sessions } = this.parts;
    for (const session of sessions.all) exchange.beat(session);
    const { probe } = counters;
    for (const session of probe ? sessions.ofNodes : []) {
      pings.send(session, config.silenceLimitMs, (ms) => ms !== null && probe?.heartbeat(ms));
    }
    // A pause is no interval without trouble, and its trouble counts for the next interval.
    if (!wasPaused) this.#setHealth(intervalPassed(this.#health));
    // Heartbeats missed in a pause are not sent later.
    this.#beatAt += this.#intervalMs * Math.ceil((now - this.#beatAt + 1) / this.#intervalMs);
  }

  #isQuiet(now: number): boolean {
    return this.parts.sessions.all.every(
      (session) => !session.isOpen || this.#isWell(session, now),
    );
  }

  #isWell(session: Session, now: number): boolean {
    // Only if the next tick always comes before the deadline of a healthy session.
    if (this.#tickMs > this.parts.config.silenceLimitMs / 3) return false;
    return session.liveness.isPlainlyFresh(now) && session.isIdle(now);
  }

  /** The data readable at `askedAt` has been read. After a long turn, newer data may still wait. */
  #look(askedAt: number, looks = 1): void {
    if (!this.#isRunning) return;
    const now = this.#clock.now();
    const wasPaused = this.#creditIfPaused(now - askedAt);
    if (wasPaused && looks < MAX_LOOKS) this.#clock.afterPoll(() => this.#look(now, looks + 1));
    else this.#sweep();
  }

  #creditIfPaused(lagMs: number): boolean {
    if (!isPause(lagMs, this.#intervalMs)) return false;
    for (const session of this.parts.sessions.all) session.paused(lagMs);
    this.parts.event({ type: 'timer.late', lagMs });
    this.#setHealth(troubled(this.#health));
    return true;
  }

  #sweep(): void {
    const now = this.#clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const session of this.parts.sessions.all) {
      if (session.isOpen) next = Math.min(next, this.#judge(session, now));
    }
    this.#sleep(now, next);
  }

  /** Sleeps until the next tick, or until the earliest deadline of a session. */
  #sleep(now: number, judgeAt = Number.POSITIVE_INFINITY): void {
    if (!this.#isRunning) return;
    this.#maintain(now);
    // A callback may have stopped the node meanwhile.
    if (!this.#isRunning) return;
    const next = Math.min(now + this.#tickMs, this.#beatAt, judgeAt);
    // Rounding can put a deadline at this moment without reaching it, hence `MIN_SWEEP_MS`.
    this.#dueAt = Math.max(now + MIN_SWEEP_MS, next);
    this.#timer = this.#clock.setTimeout(() => this.#wake(), this.#dueAt - now);
  }

  /** Work that may wait for the next tick. */
  #maintain(now: number): void {
    const { damper, dialAddresses, exchange, guestLinks, renewals, rotation, seeds } = this.parts;
    seeds.sweep();
    guestLinks?.sweep(now);
    rotation.sweep(now);
    renewals.sweep(now);
    dialAddresses.spread(now);
    exchange.sweep(now);
    damper.sweep(now);
  }

  /** Returns the time of the next judgement of this session. */
  #judge(session: Session, now: number): number {
    const { config, corroboration, peers, sessionLifecycle } = this.parts;
    const { liveness, peerId, peerUid } = session;
    if (this.#isWell(session, now)) return Number.POSITIVE_INFINITY;
    const verdict = liveness.judge(now, this.#health.score);
    if (verdict === 'over') {
      sessionLifecycle.lose(session, 'silent', { type: 'silence.over' });
      return Number.POSITIVE_INFINITY;
    }
    if (session.stalledMs(now) >= config.silenceLimitMs) {
      sessionLifecycle.cut(session, 'stalled');
      return Number.POSITIVE_INFINITY;
    }
    const before = liveness.verdict;
    liveness.verdict = verdict;
    if (verdict === 'fresh' && before !== 'fresh') {
      corroboration.conclude(peerId, peerUid);
      peers.send(peerId, { type: 'silence.fresh' });
    }
    if (verdict !== 'fresh' && before === 'fresh') this.#suspect(session);
    if (verdict === 'doubtful' && before !== 'doubtful') this.#doubt(session);
    return Math.max(now, liveness.overAt(this.#health.score));
  }

  #suspect(session: Session): void {
    const { config, peers, pings, sessions } = this.parts;
    pings.send(session, config.silenceLimitMs, () => {});
    peers.send(session.peerId, { type: 'silence.suspect' });
    // Guests go without a word, which says nothing about this node.
    if (session.isGuest) return;
    const open = sessions.ofNodes.filter(({ isOpen }) => isOpen);
    this.#setHealth(fellSilent(this.#health, open.length));
  }

  /** The last third of the wait begins. This is the time to ask other nodes. */
  #doubt(session: Session): void {
    const { corroboration, members, renewals } = this.parts;
    if (session.isGuest) return;
    corroboration.inquire(session.peerId, session.peerUid);
    // Perhaps only this link fails: one lost packet can block a link for longer than T.
    if (members.begins(session)) renewals.begin(session);
  }
}
