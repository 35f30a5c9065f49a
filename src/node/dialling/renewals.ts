/**
 * Moves a session to a new link without a `nodeDown`, one renewal per session at a time.
 *
 * `waitMs` decides which side dials, whatever the reason for the renewal. If both sides dial at the
 * same time, `Admission` lets only one of them succeed.
 */

import { FIXED, STORE_LINKS } from '../../limits.ts';
import { isStoreAddress } from '../../membership/address.ts';
import type { SocketAddress } from '../../ports.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import { reachFirst } from './reach.ts';

type Parts = Pick<
  DialParts,
  'config' | 'dialAddresses' | 'dialling' | 'members' | 'sessions' | 'warn'
>;

/** The first backoff after an attempt to renew the keys of a link. It then doubles. */
const FIRST_RETRY_MS = 1_000;
/** After this many attempts have failed, which takes about four minutes, the node warns. */
const QUIET_ATTEMPTS = 8;

export class Renewals extends Part<Parts> {
  /** The functions that abort the renewals. */
  readonly #underWay = new Map<Session, () => void>();
  /** When a session through the store tries TCP again. */
  readonly #tcpDueAt = new WeakMap<Session, number>();
  /** For each session whose TLS keys are due: since when, and the attempts at a new link. */
  readonly #keysDue = new WeakMap<
    Session,
    { readonly since: number; tryAt: number; tries: number }
  >();

  /** Begins the renewals that are due. Returns when to sweep again. */
  sweep(now: number): number {
    let dueAt = Number.POSITIVE_INFINITY;
    for (const session of this.parts.sessions.ofNodes) {
      if (!session.reliesOnTls) continue;
      this.#renewKeysIfDue(session, now);
      dueAt = Math.min(dueAt, this.#watchKeysFrom(session));
    }
    return Math.min(dueAt, this.#moveToTcp(now));
  }

  /**
   * From when each tick must check the keys of a link. Each heartbeat brings a sweep too, and no
   * link carries half of `bytesPerTlsLink` between two heartbeats.
   */
  #watchKeysFrom({ movedBytes, openedAt }: Session): number {
    if (movedBytes >= FIXED.bytesPerTlsLink / 2) return openedAt;
    return openedAt + this.parts.config.limits.rekeyIntervalMs;
  }

  /**
   * How long this side waits before it replaces a link that is due. The guest, or the node with the
   * smaller id, goes first. The other node follows after `headStartMs`, since it may be the only
   * one that can dial. Nobody dials a guest.
   */
  waitMs(session: Session, headStartMs: number): number {
    if (this.parts.members.initiates(session)) return 0;
    return session.isGuest ? Number.POSITIVE_INFINITY : headStartMs;
  }

  /**
   * Node.js cannot change the keys of a TLS 1.3 connection, so a new connection replaces it. If
   * that fails, the old one stays.
   */
  #renewKeysIfDue(session: Session, now: number): void {
    const { rekeyIntervalMs } = this.parts.config.limits;
    const { bytesPerTlsLink, tlsRenewalDelayMs: delayMs } = FIXED;
    if (now - session.openedAt < rekeyIntervalMs && session.movedBytes < bytesPerTlsLink) return;
    const since = now + this.waitMs(session, delayMs);
    const due = this.#keysDue.get(session) ?? { since, tryAt: since, tries: 0 };
    this.#keysDue.set(session, due);
    if (now < due.tryAt || (session.isTransferring && now - due.since < delayMs)) return;
    due.tryAt = now + Math.min(FIRST_RETRY_MS * 2 ** due.tries, Math.max(delayMs, rekeyIntervalMs));
    if (due.tries === QUIET_ATTEMPTS) {
      const message = `the TLS link to ${session.peerId} keeps its old keys, because no new link can be opened. Check that this host reaches the address in that id, and that the certificates and secrets of both sides are valid`;
      this.parts.warn([{ code: 'CHARTMESH_TLS_OLD_KEYS', message }]);
    }
    due.tries += 1;
    this.begin(session);
  }

  /**
   * Moves sessions from the store to TCP, so that a short network fault has no lasting cost.
   * Returns when to check again.
   */
  #moveToTcp(now: number): number {
    const { config, dialAddresses, sessions } = this.parts;
    let nextAt = Number.POSITIVE_INFINITY;
    if (config.links !== 'auto') return nextAt;
    const { minTcpRetryMs, maxTcpRetryMs } = STORE_LINKS;
    for (const session of sessions.ofNodes) {
      if (!isStoreAddress(session.address)) continue;
      const firstAt = session.openedAt + minTcpRetryMs + this.waitMs(session, minTcpRetryMs / 2);
      const dueAt = this.#tcpDueAt.get(session) ?? firstAt;
      nextAt = Math.min(nextAt, dueAt);
      if (now < dueAt) continue;
      this.#tcpDueAt.set(session, now + Math.min(maxTcpRetryMs, now - session.openedAt));
      this.begin(session, dialAddresses.overTcp(session.peerId));
    }
    return nextAt;
  }

  begin(session: Session, addresses = this.parts.dialAddresses.of(session.peerId)): void {
    if (this.#underWay.has(session)) return;
    const { dialling, sessions } = this.parts;
    const { peerId } = session;
    const isWanted = () => session.isOpen && sessions.with(peerId) === session;
    const slots = dialling.slots.again;
    const isOwn = (address: SocketAddress) => dialling.isOwn(address);
    const request = { expectedPeer: peerId, purpose: 'renew', slots, isWanted, isOwn } as const;
    const done = () => this.#underWay.delete(session);
    const abort = reachFirst(dialling.reachPorts, addresses, request, done);
    this.#underWay.set(session, abort);
  }

  /** Aborts the renewal of a session that has ended without a replacement. */
  drop(session: Session): void {
    this.#underWay.get(session)?.();
    this.#underWay.delete(session);
  }

  stop(): void {
    for (const abort of this.#underWay.values()) abort();
    this.#underWay.clear();
  }
}
