/** Moves a session to a new link without any event for users, one renewal per session at a time. */

import { STORE_LINKS } from '../../limits.ts';
import { isStoreAddress } from '../../membership/address.ts';
import type { SocketAddress } from '../../ports.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import { reachFirst } from './reach.ts';

type Parts = Pick<DialParts, 'config' | 'dialAddresses' | 'dialling' | 'sessions'>;

export class Renewals extends Part<Parts> {
  /** The functions that abort the renewals. */
  readonly #underWay = new Map<Session, () => void>();
  /** When a session through the store tries TCP again. */
  readonly #tcpDueAt = new WeakMap<Session, number>();

  /** Moves sessions from the store to TCP, so that a short network fault has no lasting cost. */
  sweep(now: number): void {
    const { config, dialAddresses, sessions } = this.parts;
    if (config.links !== 'auto') return;
    const { minTcpRetryMs, maxTcpRetryMs } = STORE_LINKS;
    for (const session of sessions.ofNodes) {
      if (session.initiator !== 'local' || !isStoreAddress(session.address)) continue;
      if (now < (this.#tcpDueAt.get(session) ?? session.openedAt + minTcpRetryMs)) continue;
      this.#tcpDueAt.set(session, now + Math.min(maxTcpRetryMs, now - session.openedAt));
      this.begin(session, dialAddresses.overTcp(session.peerId));
    }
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
