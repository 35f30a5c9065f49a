/**
 * Decides whether a room survives when its machine throws on an event that no caller waits for,
 * such as a delay (the option `ifThrows`).
 */
import type { AnyActorRef, EventObject } from 'xstate';
import type { MovableMachine } from '../actors/moving/movable-machine.ts';
import { ROOMS } from '../limits/rooms.ts';
import { PRESENCE_DELAY } from '../sharding/live/departures.ts';
import type { Delay } from '../xstate/delays.ts';
import { isAfter } from '../xstate/ids.ts';

/**
 * Whether the room is kept, with text for the warning: `problem` precedes the error's message, and
 * `note` follows it.
 */
export type Verdict =
  | { readonly isKept: true; readonly problem: string | null; readonly isRetried?: true }
  | { readonly isKept: false; readonly note: string };

const ENDS: Verdict = { isKept: false, note: '' };
const GIVES_UP: Verdict = { isKept: false, note: '. That delay had failed for an hour' };
const DROPS: Verdict = { isKept: true, problem: 'keeps its state, but has dropped a departure' };
const RETRIES = `keeps its state, and retries a delay every ${ROOMS.retryDelayMs / 1_000} s for up to an hour`;

export class RefusedDelays {
  readonly #movable: MovableMachine;
  readonly #keeps: boolean;
  /** The first failure on each node is reported, since a deploy may have changed the error. */
  #hasWarned = false;

  /** `keeps` is true for `ifThrows: 'keep'`. */
  constructor(movable: MovableMachine, keeps: boolean) {
    this.#movable = movable;
    this.#keeps = keeps;
  }

  /** Whether a delay that has thrown is waiting for its retry. */
  get isFailing(): boolean {
    return this.#movable.pendingDelays.some(({ failures }) => failures !== undefined);
  }

  /** Whether the actor takes the event of a delay that has already failed. */
  isRetry(actor: AnyActorRef, event: EventObject): boolean {
    return this.#delayOf(actor, event)?.failures !== undefined;
  }

  /** Whether the event is a `viewer.left` to which `trackPresence` has given its own transition. */
  isDeparture(type: string): boolean {
    return type === 'viewer.left' && this.#movable.firingDelay?.id === PRESENCE_DELAY;
  }

  /**
   * Called when the actor has thrown on this event. Decides whether the room is kept, and schedules
   * a retry of the delay if there is to be one.
   */
  judge(actor: AnyActorRef, event: EventObject): Verdict {
    if (this.isDeparture(event.type)) return this.#keeps ? DROPS : ENDS;
    const delay = this.#delayOf(actor, event);
    // Only two kinds of delay are safe to retry: an `after`, which is cancelled when its state is
    // left, and the delay of `trackPresence`, which only compares deadlines. The retry of any other
    // delayed event could arrive after the machine has moved on, for example to the next round of a
    // game.
    if (!delay || !(isAfter(delay.id) || delay.id === PRESENCE_DELAY)) return ENDS;
    if (!this.#keeps) return ENDS;
    const { failures = 0 } = delay;
    if (failures >= ROOMS.maxDelayRetries) return GIVES_UP;
    this.#movable.repeatDelay({ ...delay, failures: failures + 1 }, ROOMS.retryDelayMs);
    const isReported = !this.#hasWarned || failures % ROOMS.retriesPerWarning === 0;
    this.#hasWarned = true;
    return { isKept: true, problem: isReported ? RETRIES : null, isRetried: true };
  }

  #delayOf(actor: AnyActorRef, event: EventObject): Delay | null {
    const delay = this.#movable.firingDelay;
    return delay?.event === event && delay.target === actor ? delay : null;
  }
}
