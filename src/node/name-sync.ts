/** The last phase of a start: waits until the names and groups of all live nodes are known. */
import type { ViewEntry } from '../membership/view.ts';
import { Part } from './charts/part.ts';
import type { HandshakeParts } from './handshake/handshake-parts.ts';
import type { Session } from './session/session.ts';

type Parts = Pick<
  HandshakeParts,
  'clock' | 'config' | 'dataPlane' | 'members' | 'peers' | 'sessionLifecycle' | 'sessions'
>;

/** Failures of a dial that a live node causes, and that the next dial usually overcomes. */
const TRANSIENT_FAILURES: ReadonlySet<unknown> = new Set(['already_connected', 'busy', 'stale']);

export class NameSync extends Part<Parts> {
  /** The sessions whose names were requested, with whether the names have arrived. */
  readonly #requested = new WeakMap<Session, boolean>();
  #done: (() => void) | null = null;
  #isPlanned = false;

  /**
   * Calls `done` once each live node has sent its names, or has failed a dial. The caller bounds
   * the wait with the returned function.
   */
  wait(done: () => void): () => void {
    this.#done = done;
    this.#check();
    return () => {
      this.#done = null;
    };
  }

  /** Called after each change of the view or of a peer's chart. */
  changed(): void {
    if (this.#done === null || this.#isPlanned) return;
    this.#isPlanned = true;
    this.parts.clock.endOfTurn(() => {
      this.#isPlanned = false;
      this.#check();
    });
  }

  #check(): void {
    const done = this.#done;
    if (done === null) return;
    const { config, members, sessions } = this.parts;
    // A guest gets all names from its home node, and `createGuest` waits for those.
    if (!config.isGuest) {
      for (const session of sessions.ofNodes) this.#request(session);
      // A peer sends its view before its names, so the view is complete when the names have come.
      if (sessions.ofNodes.some((session) => !this.#requested.get(session))) return;
      if (members.others().some((entry) => this.#isExpected(entry))) return;
    }
    this.#done = null;
    done();
  }

  #request(session: Session): void {
    if (this.#requested.has(session)) return;
    this.#requested.set(session, false);
    const { config, dataPlane } = this.parts;
    dataPlane.whenNamesKnown(session.peerId, config.joinTimeoutMs, () => {
      this.#requested.set(session, true);
      this.changed();
    });
  }

  /** Whether a session with the node is still to come. */
  #isExpected({ id, state }: ViewEntry): boolean {
    const { peers, sessionLifecycle, sessions } = this.parts;
    if (state !== 'alive' || sessions.with(id) || sessionLifecycle.isHungUp(id)) return false;
    const failure = peers.get(id)?.getSnapshot().context.lastFailure ?? null;
    return failure === null || TRANSIENT_FAILURES.has(failure);
  }
}
