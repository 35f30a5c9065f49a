/**
 * Sends heartbeats and detects silent peers, with one timer per node.
 *
 * The timer fires at the earliest deadline, and at least once per sweep interval. After a pause of
 * this process, timers run before sockets are read, so silence is judged only after an I/O poll. If
 * the timer fires late, its delay is first deducted from the silence of every peer.
 *
 * A tick that finds all sessions healthy notes when the first of them may need attention. Until
 * then, or until the next heartbeat or any `Activity`, the loop rests: its ticks read no session.
 */

import {
  fellSilent,
  HEALTHY,
  type Health,
  intervalPassed,
  troubled,
} from '../membership/health.ts';
import { isPause, nextBeatMs, suspectAfterMs, sweepTickMs } from '../membership/liveness.ts';
import type { Timer } from '../ports.ts';
import { Part } from './charts/part.ts';
import type { NodeParts } from './parts.ts';
import type { Session } from './session/session.ts';

/** The parts that the timer drives, and those that judge silence. */
export type HeartbeatParts = Pick<
  NodeParts,
  | ('clock' | 'config' | 'counters' | 'event' | 'peers' | 'random' | 'sessions')
  | ('damper' | 'dialAddresses' | 'exchange' | 'guestLinks' | 'revocations' | 'rotation' | 'seeds')
  | ('corroboration' | 'members' | 'pings' | 'fastRedials' | 'renewals' | 'sessionLifecycle')
  | 'newcomer'
>;

/** The shortest delay of the timer. Real timers are no more precise than this. */
const MIN_SWEEP_MS = 1;
/**
 * The most I/O polls that a sweep waits for, so that an overloaded process still detects failures.
 */
const MAX_POLLS = 4;
/** While handlers are quick, up to this many messages share one reading of the clock. */
const MAX_CALLS_PER_CHECK = 32;
const QUICK_MS = 1;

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
  /** The earliest time at which a session may need attention, unless one is stirred before. */
  #restUntil = Number.NEGATIVE_INFINITY;
  /** The last tick that has read no session. */
  #restedAt = Number.NEGATIVE_INFINITY;
  /** When `keepAlive` has last read the clock, and after how many calls it does so again. */
  #checkedAt = 0;
  #callsUntilCheck = 0;
  #callsPerCheck = 1;

  start(): void {
    this.#isRunning = true;
    this.#timer = this.#clock.setTimeout(() => this.#wake(), this.#dueAt - this.#clock.now());
  }

  stop(): void {
    this.#isRunning = false;
    this.#clock.clearTimeout(this.#timer);
  }

  /**
   * Worsens the health score. Peers have reported this node as dead, so it may itself be the node
   * that is failing.
   */
  refuted(): void {
    this.#setHealth(troubled(this.#health));
  }

  /**
   * Sends overdue heartbeats between two messages. One read may bring thousands of messages, and
   * the timer cannot fire until all of them are handled.
   */
  keepAlive(): void {
    this.#callsUntilCheck -= 1;
    if (this.#callsUntilCheck <= 0) this.#beatIfOverdue();
  }

  #beatIfOverdue(): void {
    const now = this.#clock.now();
    const wasQuick = now - this.#checkedAt < QUICK_MS;
    this.#callsPerCheck = wasQuick ? Math.min(2 * this.#callsPerCheck, MAX_CALLS_PER_CHECK) : 1;
    this.#callsUntilCheck = this.#callsPerCheck;
    this.#checkedAt = now;
    if (!this.#isRunning || !isPause(now - this.#beatAt, this.#intervalMs)) return;
    // No socket was read since the timer was due, so that time is not the silence of a peer.
    this.#beat(now, true, this.#dueAt);
  }

  #setHealth(health: Health): void {
    const { score } = this.#health;
    this.#health = health;
    if (health.score === score) return;
    this.parts.event({ type: 'health.changed', score: health.score });
  }

  #wake(): void {
    const now = this.#clock.now();
    if (this.#mayRest(now)) {
      this.#restedAt = now;
      return this.#sleep(now);
    }
    this.#endRest();
    const wasPaused = this.#creditIfPaused(now - this.#dueAt);
    if (now >= this.#beatAt) this.#beat(now, wasPaused);
    // Heartbeats to hundreds of peers take time, so measure the next step's delay from here.
    const sentAt = this.#clock.now();
    const mustPoll = this.#creditIfPaused(sentAt - now) || wasPaused;
    // Usually no session is near a deadline, and the I/O poll can be skipped.
    if (!mustPoll && this.#isQuiet(sentAt)) this.#sleep(sentAt);
    else this.#clock.afterPoll(() => this.#sweepAfterPoll(sentAt));
  }

  #beat(now: number, wasPaused: boolean, listenedUntil?: number): void {
    const { config, counters, exchange, pings, sessions } = this.parts;
    for (const session of sessions.all) exchange.beat(session, listenedUntil);
    const { probe } = counters;
    for (const session of probe ? sessions.ofNodes : []) {
      pings.send(session, config.silenceLimitMs, (ms) => ms !== null && probe?.heartbeat(ms));
    }
    // An interval with a pause does not improve the score. The pause counts for the next interval.
    if (!wasPaused) this.#setHealth(intervalPassed(this.#health));
    // Heartbeats missed in a pause are not sent later.
    this.#beatAt += this.#intervalMs * Math.ceil((now - this.#beatAt + 1) / this.#intervalMs);
  }

  #mayRest(now: number): boolean {
    if (this.parts.sessions.activity.isStirred || now >= this.#beatAt) return false;
    // The margin keeps rounding from hiding a deadline that falls on this tick.
    return now + MIN_SWEEP_MS < this.#restUntil && !isPause(now - this.#dueAt, this.#intervalMs);
  }

  #endRest(): void {
    this.#restUntil = Number.NEGATIVE_INFINITY;
    for (const session of this.parts.sessions.all) session.wasIdleAt(this.#restedAt);
  }

  /** Whether all sessions are healthy. If so, a rest begins, until one could become suspect. */
  #isQuiet(now: number): boolean {
    const { config, sessions } = this.parts;
    let oldestAt = now;
    for (const session of sessions.all) {
      if (!session.isOpen) continue;
      if (!this.#isHealthy(session, now)) return false;
      oldestAt = Math.min(oldestAt, session.liveness.lastReceivedAt);
    }
    sessions.activity.isStirred = false;
    this.#restUntil = oldestAt + suspectAfterMs(this.#intervalMs, config.silenceLimitMs);
    return true;
  }

  #isHealthy(session: Session, now: number): boolean {
    // The shortcut is safe only if the next sweep comes well before a healthy session's deadline.
    if (this.#tickMs > this.parts.config.silenceLimitMs / 3) return false;
    return session.liveness.isPlainlyFresh(now) && session.isIdle(now);
  }

  /**
   * Sweeps after an I/O poll. If the poll itself was slow, newer data may be unread, so it polls
   * again.
   */
  #sweepAfterPoll(askedAt: number, polls = 1): void {
    if (!this.#isRunning) return;
    const now = this.#clock.now();
    const wasPaused = this.#creditIfPaused(now - askedAt);
    if (!wasPaused || polls >= MAX_POLLS) return this.#sweep();
    // On a busy node these polls take seconds, in which its peers must still get heartbeats.
    if (now >= this.#beatAt) this.#beat(now, wasPaused);
    this.#clock.afterPoll(() => this.#sweepAfterPoll(now, polls + 1));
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

  /** Runs the periodic work of the other parts. */
  #maintain(now: number): void {
    const { damper, dialAddresses, exchange, guestLinks, seeds } = this.parts;
    const { renewals, revocations, rotation } = this.parts;
    seeds.sweep();
    this.parts.fastRedials.sweep(now);
    this.parts.newcomer.sweep(now);
    guestLinks?.sweep(now);
    if (now !== this.#restedAt) {
      const dueAt = Math.min(rotation.sweep(now), revocations.sweep(now), renewals.sweep(now));
      this.#restUntil = Math.min(this.#restUntil, dueAt);
    }
    dialAddresses.spread(now);
    exchange.sweep(now);
    damper.sweep(now);
  }

  /** Judges a session's silence, acts on the verdict, and returns when to judge it next. */
  #judge(session: Session, now: number): number {
    const { config, corroboration, peers, sessionLifecycle } = this.parts;
    const { liveness, peerId, peerUid } = session;
    if (this.#isHealthy(session, now)) return Number.POSITIVE_INFINITY;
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
    // Guests often vanish without a goodbye, so their silence says nothing about this node's
    // health.
    if (session.isGuest) return;
    const open = sessions.ofNodes.filter(({ isOpen }) => isOpen);
    this.#setHealth(fellSilent(this.#health, open.length));
  }

  /** Asks other nodes about the peer, when the last third of the silence limit begins. */
  #doubt(session: Session): void {
    const { corroboration, members, renewals } = this.parts;
    if (session.isGuest) return;
    corroboration.inquire(session.peerId, session.peerUid);
    // Also try a new link: one lost packet can block a TCP connection beyond the silence limit.
    // The time suffices only for the side that goes first.
    if (members.initiates(session)) renewals.begin(session);
  }
}
