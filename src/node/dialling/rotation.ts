/**
 * Rotates secrets without a nodeDown. A session that was authenticated with an older secret is
 * renewed within the grace period, by the node with the smaller id. A session whose secret is no
 * longer accepted is closed at the end of that period.
 */

import { Part } from '../charts/part.ts';
import type { SecretUse } from '../handshake/secrets.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import type { Renewals } from './renewals.ts';

/** Renewals are spread over this share of the remaining time. The rest is for retries. */
const RENEWAL_SHARE = 0.5;

/** The minimum delay between two attempts, as a share of the grace period. */
const RETRY_SHARE = 0.05;

/** Sessions that could not be renewed are closed during this last share of the grace period. */
const CLOSING_SHARE = 0.1;

type RotationParts = Pick<
  DialParts,
  'clock' | 'config' | 'members' | 'random' | 'secrets' | 'sessionLifecycle' | 'sessions'
> & { readonly renewals: Renewals };

export class Rotation extends Part<RotationParts> {
  /** When this node renews the link of a session with an older secret. */
  #renewAt = new WeakMap<Session, number>();
  /** When sessions with a retired secret are closed. Further changes do not extend this time. */
  readonly #closeAt = new WeakMap<Session, number>();
  #endAt = 0;

  /** Replaces the accepted secrets. All renewals are planned anew. */
  replace(accepted: readonly Uint8Array[]): void {
    const { clock, config, secrets } = this.parts;
    secrets.replace(accepted);
    this.#endAt = clock.now() + config.limits.secretGraceMs;
    this.#renewAt = new WeakMap();
    this.sweep(clock.now());
  }

  use(): readonly SecretUse[] {
    return this.parts.secrets.use(this.parts.sessions);
  }

  /** Renews and closes the sessions whose time has come. */
  sweep(now: number): void {
    const { secrets, sessionLifecycle, sessions } = this.parts;
    for (const session of sessions.all) {
      if (secrets.isPreferred(session.secretId)) continue;
      if (now >= this.#closingTime(session, now)) {
        sessionLifecycle.retire(session, 'secret_retired');
      } else this.#renewIfDue(session, now);
    }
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
    const { config, members, random, renewals } = this.parts;
    if (!members.initiates(session)) return;
    const renewAt = this.#renewAt.get(session);
    if (renewAt !== undefined && now < renewAt) return;
    if (renewAt !== undefined) renewals.begin(session);
    const { secretGraceMs: graceMs } = config.limits;
    const endAt = Math.min(this.#endAt, this.#closeAt.get(session) ?? this.#endAt);
    const delayMs = random.float() * RENEWAL_SHARE * (endAt > now ? endAt - now : graceMs);
    const minDelayMs = renewAt === undefined ? 0 : graceMs * RETRY_SHARE;
    this.#renewAt.set(session, now + Math.max(minDelayMs, delayMs));
  }
}
