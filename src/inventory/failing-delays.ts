/** The rooms of this node that stay alive while one of their delays throws. */
import type { AnyActorRef } from 'xstate';

export interface FailingDelay {
  /** The room, as `kind/key`. */
  readonly room: string;
  /** The latest error, already redacted. */
  readonly error: string;
  /** False once a retry has succeeded, or the machine has left the state of the delay. */
  isFailing(): boolean;
}

export interface ThrownDelay extends Omit<FailingDelay, 'error'> {
  readonly error: unknown;
  /** The event and the line of code that threw. */
  readonly site: string;
}

/** Has at most one entry for each running room, because a room removes its entry when it stops. */
export class FailingDelays {
  readonly #byActor = new Map<AnyActorRef, FailingDelay>();

  add(actor: AnyActorRef, delay: FailingDelay): void {
    this.#byActor.set(actor, delay);
  }

  remove(actor: AnyActorRef): void {
    this.#byActor.delete(actor);
  }

  errorOf(actor: AnyActorRef): string | undefined {
    const delay = this.#byActor.get(actor);
    return delay?.isFailing() ? delay.error : undefined;
  }

  /** Undefined if no delay is failing. */
  get summary(): { count: number; room: string; error: string } | undefined {
    const failing = [...this.#byActor.values()].filter((delay) => delay.isFailing());
    const [first] = failing;
    return first && { count: failing.length, room: first.room, error: first.error };
  }
}

/** Says why a room does not continue, for `show` and the console. */
export function failingDelayText(error: string): string {
  return `a delayed transition throws, and is retried for up to an hour: ${error}`;
}
