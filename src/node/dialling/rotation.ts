/**
 * Rotates secrets without a nodeDown. A session that was authenticated with an older secret is
 * renewed within the grace period. A session whose secret is no longer accepted is closed at the
 * end of that period.
 */

import { Part } from '../charts/part.ts';
import type { SecretUse } from '../handshake/secrets.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import type { Renewals } from './renewals.ts';

/** Renewals are spread over this share of the remaining time. The rest is for retries. */
const RENEWAL_SHARE = 0.5;

/** The side that goes second waits for this share of the remaining time. */
const HEAD_START_SHARE = 0.6;

/** The minimum delay between two attempts, as a share of the grace period. */
const RETRY_SHARE = 0.05;

/**
 * A node warns once this many attempts have failed, and this share of the grace period has passed.
 * By then both sides have had their turn.
 */
const QUIET_ATTEMPTS = 3;
const QUIET_SHARE = 0.85;

/** Sessions that could not be renewed are closed during this last share of the grace period. */
const CLOSING_SHARE = 0.1;

type RotationParts = Pick<
  DialParts,
  'clock' | 'config' | 'random' | 'secrets' | 'sessionLifecycle' | 'sessions' | 'warn'
> & { readonly renewals: Renewals };

/** The attempts to renew one session. */
interface Plan {
  renewAt: number;
  tries: number;
  warnAt: number;
}

export class Rotation extends Part<RotationParts> {
  /** The plans for the sessions with an older secret. */
  #plans = new WeakMap<Session, Plan>();
  /** When sessions with a retired secret are closed. Further changes do not extend this time. */
  readonly #closeAt = new WeakMap<Session, number>();
  #changedAt = Number.NEGATIVE_INFINITY;

  /** Replaces the accepted secrets. All renewals are planned anew. */
  replace(accepted: readonly Uint8Array[]): void {
    const { clock, secrets, sessions } = this.parts;
    secrets.replace(accepted);
    this.#changedAt = clock.now();
    this.#plans = new WeakMap();
    sessions.activity.isStirred = true;
    this.sweep(clock.now());
  }

  use(): readonly SecretUse[] {
    return this.parts.secrets.use(this.parts.sessions);
  }

  /** Renews and closes the sessions whose time has come. Returns when to sweep again. */
  sweep(now: number): number {
    const { secrets, sessionLifecycle, sessions } = this.parts;
    let dueAt = Number.POSITIVE_INFINITY;
    for (const session of sessions.all) {
      if (secrets.isPreferred(session.secretId)) continue;
      dueAt = now;
      if (now >= this.#closingTime(session, now)) {
        sessionLifecycle.retire(session, 'secret_retired');
      } else this.#renewIfDue(session, now);
    }
    return dueAt;
  }

  /** When to close a session with a retired secret, even one retired during its handshake. */
  #closingTime(session: Session, now: number): number {
    const { config, random, secrets } = this.parts;
    if (secrets.accepts(session.secretId)) {
      this.#closeAt.delete(session);
      return Number.POSITIVE_INFINITY;
    }
    const share = 1 - CLOSING_SHARE * random.float();
    const closeAt = this.#closeAt.get(session) ?? now + config.limits.secretGraceMs * share;
    this.#closeAt.set(session, closeAt);
    return closeAt;
  }

  #renewIfDue(session: Session, now: number): void {
    const { config, renewals, warn } = this.parts;
    const plan = this.#plans.get(session);
    if (plan === undefined) return void this.#plans.set(session, this.#plan(session, now));
    if (plan.tries >= QUIET_ATTEMPTS && now >= plan.warnAt) {
      plan.warnAt = Number.POSITIVE_INFINITY;
      const message = `the link to ${session.peerId} keeps an old secret, because no new link can be opened. Check that one of the two hosts reaches the other, and that both nodes accept the new secret`;
      return warn([{ code: 'CHARTMESH_OLD_SECRET', message }]);
    }
    if (now < plan.renewAt) return;
    renewals.begin(session);
    plan.tries += 1;
    const minDelayMs = config.limits.secretGraceMs * RETRY_SHARE;
    plan.renewAt = now + Math.max(minDelayMs, this.#spreadMs(this.#leftMs(session, now)));
  }

  #plan(session: Session, now: number): Plan {
    const leftMs = this.#leftMs(session, now);
    // A peer that has dialled since the change prefers this secret, and can dial again. If both
    // sides insisted on their secret, they would replace the link again and again.
    const isPeersChoice = session.initiator === 'remote' && session.openedAt > this.#changedAt;
    const headStartMs = isPeersChoice ? Number.POSITIVE_INFINITY : HEAD_START_SHARE * leftMs;
    const waitMs = this.parts.renewals.waitMs(session, headStartMs);
    const renewAt = now + waitMs + (waitMs < leftMs ? this.#spreadMs(leftMs - waitMs) : 0);
    return { renewAt, tries: 0, warnAt: now + QUIET_SHARE * leftMs };
  }

  /** The rest of the grace period, or a whole one if it is over. */
  #leftMs(session: Session, now: number): number {
    const { secretGraceMs: graceMs } = this.parts.config.limits;
    const closeAt = this.#closeAt.get(session) ?? Number.POSITIVE_INFINITY;
    const endAt = Math.min(this.#changedAt + graceMs, closeAt);
    return endAt > now ? endAt - now : graceMs;
  }

  #spreadMs(leftMs: number): number {
    return this.parts.random.float() * RENEWAL_SHARE * leftMs;
  }
}
