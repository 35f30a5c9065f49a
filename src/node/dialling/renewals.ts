/** Moves a session to a new link, unnoticed by users. A session has one renewal at a time. */

import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import { reachFirst } from './reach.ts';

type Parts = Pick<DialParts, 'dialAddresses' | 'dialling' | 'sessions'>;

export class Renewals extends Part<Parts> {
  /** The functions that abort the renewals. */
  readonly #underWay = new Map<Session, () => void>();

  begin(session: Session): void {
    if (this.#underWay.has(session)) return;
    const { dialAddresses, dialling, sessions } = this.parts;
    const { peerId } = session;
    const isWanted = () => session.isOpen && sessions.with(peerId) === session;
    const slots = dialling.slots.again;
    const request = { expectedPeer: peerId, purpose: 'renew', slots, isWanted } as const;
    const done = () => this.#underWay.delete(session);
    const abort = reachFirst(dialling.reachPorts, dialAddresses.of(peerId), request, done);
    this.#underWay.set(session, abort);
  }

  /** The session has ended without a replacement. */
  drop(session: Session): void {
    this.#underWay.get(session)?.();
    this.#underWay.delete(session);
  }

  stop(): void {
    for (const abort of this.#underWay.values()) abort();
    this.#underWay.clear();
  }
}
