/** The last phases of a start, which wait for the names and groups of other nodes. */
import type { ViewEntry } from '../membership/view.ts';
import type { Timer } from '../ports.ts';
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
  /** The sessions whose names were requested, with the state of each request. */
  readonly #requests = new WeakMap<Session, 'open' | 'answered' | 'timedOut'>();
  /** The check of the current wait. Null while nothing waits. */
  #check: (() => void) | null = null;
  #isPlanned = false;

  /** The number of connected nodes whose names have arrived, including this node. */
  get gathered(): number {
    const { ofNodes } = this.parts.sessions;
    return ofNodes.filter((session) => this.#requests.get(session) === 'answered').length + 1;
  }

  /**
   * Calls `done` once each live node has sent its names, or has failed a dial. The caller bounds
   * the wait with the returned function.
   */
  wait(done: () => void): () => void {
    const { config, sessions } = this.parts;
    return this.#until(done, () => {
      // A guest (a client of the cluster) gets all names from a single node, and `createGuest`
      // waits for those.
      if (config.isGuest) return true;
      for (const session of sessions.ofNodes) {
        if (!this.#requests.has(session)) this.#request(session, config.joinTimeoutMs);
      }
      return this.#isComplete();
    });
  }

  /**
   * Calls `done` once `waitForNodes` nodes have gathered. Further live nodes then get
   * `joinTimeoutMs` to send their names, as in any start. The returned function ends the wait.
   */
  gather(done: () => void): () => void {
    const { clock, config, sessions } = this.parts;
    let timer: Timer = null;
    let isOverdue = false;
    const resetTimer = () => {
      clock.clearTimeout(timer);
      timer = null;
      isOverdue = false;
    };
    const end = this.#until(done, () => {
      for (const session of sessions.ofNodes) {
        const request = this.#requests.get(session) ?? 'timedOut';
        if (request === 'timedOut') this.#request(session, config.silenceLimitMs);
      }
      if (this.gathered < config.waitForNodes) {
        resetTimer();
        return false;
      }
      timer ??= clock.setTimeout(() => {
        isOverdue = true;
        this.changed();
      }, config.joinTimeoutMs);
      return isOverdue || this.#isComplete();
    });
    return () => {
      resetTimer();
      end();
    };
  }

  /** Called after each change of the view or of a peer's chart. */
  changed(): void {
    if (this.#check === null || this.#isPlanned) return;
    this.#isPlanned = true;
    this.parts.clock.endOfTurn(() => {
      this.#isPlanned = false;
      this.#check?.();
    });
  }

  #until(done: () => void, isOver: () => boolean): () => void {
    const end = () => {
      if (this.#check === check) this.#check = null;
    };
    const check = () => {
      if (!isOver()) return;
      end();
      done();
    };
    this.#check = check;
    check();
    return end;
  }

  #isComplete(): boolean {
    const { members, sessions } = this.parts;
    // A peer sends its view before its names, so the view is complete when the names have come.
    if (sessions.ofNodes.some((session) => this.#requests.get(session) === 'open')) return false;
    return !members.others().some((entry) => this.#isExpected(entry));
  }

  #request(session: Session, timeoutMs: number): void {
    this.#requests.set(session, 'open');
    this.parts.dataPlane.whenNamesKnown(session.peerId, timeoutMs, (hasTimedOut) => {
      this.#requests.set(session, hasTimedOut ? 'timedOut' : 'answered');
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
