/**
 * Ends the links whose certificate was revoked, or whose CA is no longer trusted. Each is first
 * renewed, because its peer may have a valid certificate by now, as after a change of the CA.
 */
import { FIXED } from '../../limits.ts';
import type { TrustAnchors } from '../../ports.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import type { Renewals } from './renewals.ts';

type Parts = Pick<DialParts, 'clock' | 'config' | 'sessionLifecycle' | 'sessions'> & {
  readonly renewals: Renewals;
};

export class Revocations extends Part<Parts> {
  /** Null until the certificates of the start are replaced. */
  #anchors: TrustAnchors | null = null;
  /** The sessions with a former certificate of this node. Each `replace` tries to renew them. */
  readonly #outdated = new WeakSet<Session>();
  readonly #closeAt = new WeakMap<Session, number>();

  /**
   * With `isOwnNew`, this node has a new certificate. It then renews its links, because a peer that
   * learns of the old one's revocation may be unable to dial it, as nobody dials a guest.
   */
  replace(anchors: TrustAnchors, isOwnNew: boolean): void {
    this.#anchors = anchors;
    const { renewals, sessions } = this.parts;
    sessions.activity.isStirred = true;
    for (const session of sessions.ofNodes) {
      if (isOwnNew) this.#outdated.add(session);
      if (this.#outdated.has(session)) renewals.begin(session);
    }
    this.sweep(this.parts.clock.now());
  }

  /**
   * Also finds a session whose handshake was under way when the anchors were replaced. Returns when
   * to sweep again.
   */
  sweep(now: number): number {
    let dueAt = Number.POSITIVE_INFINITY;
    if (this.#anchors === null) return dueAt;
    const { config, renewals, sessionLifecycle, sessions } = this.parts;
    const graceMs = Math.min(FIXED.certificateGraceMs, config.limits.secretGraceMs);
    for (const session of sessions.all) {
      if (session.isTrustedBy(this.#anchors)) {
        this.#closeAt.delete(session);
        continue;
      }
      dueAt = now;
      const closeAt = this.#closeAt.get(session) ?? now + graceMs;
      this.#closeAt.set(session, closeAt);
      if (now >= closeAt) sessionLifecycle.retire(session, 'certificate_retired');
      else if (!session.isGuest) renewals.begin(session);
    }
    return dueAt;
  }
}
