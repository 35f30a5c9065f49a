/**
 * Counts the losses of each peer, to report a peer that is flapping. This is independent of flap
 * damping, which can be turned off, and whose window is too short for several heartbeat timeouts.
 */
import type { ClusterEvent } from '../../inspect/events.ts';
import { type FlappingPeer, flappingAdvice, lossesText } from '../../inspect/flapping.ts';
import type { Clock } from '../../ports.ts';

/** A peer is flapping while it has been lost `MIN_LOSSES` times within the last `WINDOW_MS`. */
const MIN_LOSSES = 3;
const WINDOW_MS = 300_000;

type Closing = Extract<ClusterEvent, { type: 'session.closed' }>;

interface Losses extends Pick<FlappingPeer, 'cause' | 'hasRestarted'> {
  /** The times of the losses on the monotonic clock, oldest first. */
  readonly times: readonly number[];
  /** The process that was lost last. */
  readonly uid: string;
  readonly isLogged: boolean;
}

export class Flaps {
  readonly #clock: Pick<Clock, 'now'>;
  /** The losses by peer. The peer that was lost last comes last. */
  readonly #losses = new Map<string, Losses>();
  /** The latest `session.closed`, which has the cause of the `node.down` that follows it. */
  #closing: Closing | undefined;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * Returns a text for the log if the event shows that a peer has begun to flap. It returns none
   * for that peer again until a whole window has passed without a loss.
   */
  note(event: ClusterEvent): string | undefined {
    if (event.type === 'session.closed') this.#closing = event;
    if (event.type !== 'node.down' || event.nodeId !== this.#closing?.nodeId) return undefined;
    const { nodeId, uid, cause } = this.#closing;
    // `stop` and `disconnect` are deliberate, so a rolling deploy never counts.
    if (cause === 'left' || cause === 'hangup') return undefined;
    for (const [peer, losses] of this.#losses) {
      if (this.#recent(losses).length > 0) break;
      this.#losses.delete(peer);
    }
    const before = this.#losses.get(nodeId);
    const times = [...(before ? this.#recent(before) : []), this.#clock.now()];
    const hasRestarted = before !== undefined && before.uid !== uid;
    const isLogged = before?.isLogged || times.length >= MIN_LOSSES;
    const losses = { times, uid, cause, hasRestarted, isLogged };
    this.#losses.delete(nodeId);
    this.#losses.set(nodeId, losses);
    const flapping = before?.isLogged ? undefined : this.#flapping(nodeId, losses);
    return (
      flapping && `${nodeId} is flapping: it ${lossesText(flapping)}. ${flappingAdvice(flapping)}.`
    );
  }

  list(): readonly FlappingPeer[] {
    return [...this.#losses].flatMap(([peer, losses]) => this.#flapping(peer, losses) ?? []);
  }

  clear(): void {
    this.#losses.clear();
  }

  #recent({ times }: Losses): readonly number[] {
    const now = this.#clock.now();
    return times.filter((at) => now - at < WINDOW_MS);
  }

  #flapping(peer: string, losses: Losses): FlappingPeer | undefined {
    const times = this.#recent(losses);
    if (times.length < MIN_LOSSES) return undefined;
    const spanMs = Math.round((times.at(-1) ?? 0) - (times[0] ?? 0));
    const { cause, hasRestarted } = losses;
    return { peer, count: times.length, spanMs, cause, hasRestarted };
  }
}
