/** Reports to peers what has changed about this node: its metadata, and that it is leaving. */
import { isDeepStrictEqual } from 'node:util';
import type { Metadata } from '../../codec/metadata.ts';
import { FIXED } from '../../limits.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';

export class About extends Part<Pick<BaseParts, 'clock' | 'config' | 'pings' | 'sessions'>> {
  metadata: Metadata = this.parts.config.metadata;
  #isLeaving = false;
  #isPlanned = false;

  /** Sends one message for all changes of a tick, so that a loop cannot fill the control queue. */
  setMetadata(metadata: Metadata): void {
    if (isDeepStrictEqual(metadata, this.metadata)) return;
    this.metadata = metadata;
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.parts.clock.endOfTurn(() => {
      this.#isPlanned = false;
      this.#sendToAll();
    });
  }

  setLeaving(): void {
    if (this.#isLeaving || this.parts.config.isGuest) return;
    this.#isLeaving = true;
    this.#sendToAll();
  }

  /**
   * Calls `done` once all peers have received the notice that this node is leaving, or have timed
   * out. It sends a ping after the notice, so a pong proves that the notice has arrived.
   */
  whenReceived(done: () => void): void {
    const { config, pings, sessions } = this.parts;
    const waiting = new Set(config.isGuest ? [] : sessions.all);
    if (waiting.size === 0) return done();
    for (const session of [...waiting]) {
      const settled = (): void => {
        if (waiting.delete(session) && waiting.size === 0) done();
      };
      if (!pings.send(session, FIXED.leavingNoticeMs, settled)) settled();
    }
  }

  /**
   * Sends the current metadata and leaving flag. Sends nothing before their first change, since
   * `hello` already contains the initial metadata.
   */
  sendTo(session: Session): void {
    const { metadata } = this;
    if (metadata === this.parts.config.metadata && !this.#isLeaving) return;
    session.send({ type: 'about', isLeaving: this.#isLeaving, metadata });
  }

  #sendToAll(): void {
    for (const session of this.parts.sessions.all) this.sendTo(session);
  }
}
