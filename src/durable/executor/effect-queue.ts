import type { Work } from '../../ports.ts';
import type { StoredEffect } from '../record/entity-record.ts';
import type { Effect } from './logic/effects.ts';

const NONE: Effect[] = [];

/**
 * Holds back an entity's effects, such as actions and messages, until the record of the transition
 * that caused them is stored. It then runs them in order.
 */
export class EffectQueue {
  /** The trace span of each effect that has one. The map is created for the first such effect. */
  #works: WeakMap<Effect, Work> | null = null;
  readonly #failed: (effect: Effect, error: unknown) => void;
  #held = NONE;
  /** The effects that `take` has set aside. `run` runs them once the current write is stored. */
  #leaving = NONE;
  #isStopped = false;

  constructor(failed: (effect: Effect, error: unknown) => void) {
    this.#failed = failed;
  }

  get held(): readonly Effect[] {
    return this.#held;
  }

  /** `work` is the trace span in which the effect must run; null outside a trace. */
  hold(effect: Effect, work: Work | null): void {
    if (work) {
      this.#works ??= new WeakMap();
      this.#works.set(effect, work);
    }
    // Use an array literal for the first effect. There is usually only one, and `push` on an empty
    // array would make V8 allocate room for many.
    if (this.#held === NONE) this.#held = [effect];
    else this.#held.push(effect);
  }

  /**
   * Queues the effects of a restored record in their stored order. Some are in the queue already,
   * because restoring an invoked actor queues its start. Those are moved to their stored position.
   */
  repeat(effects: readonly Effect[]): void {
    this.#held = [...this.#held.filter((effect) => !effects.includes(effect)), ...effects];
  }

  /**
   * Removes the queued effects and sets them aside for `run`. Returns their stored forms, which go
   * into the next record.
   */
  take(): readonly StoredEffect[] {
    this.#leaving = this.#held;
    this.#held = NONE;
    const stored = this.#leaving.map((effect) => effect.store());
    return stored.every((each) => each !== null) ? stored : stored.filter((each) => each !== null);
  }

  /** Runs the effects that `take` removed. Call it once their record is stored. */
  run(): void {
    const effects = this.#leaving;
    this.#leaving = NONE;
    let failed: Set<number> | undefined;
    for (const effect of effects) {
      const { transition, kind } = effect;
      // As in XState, an action that throws skips the remaining actions of its transition.
      const isLeftOut = transition !== null && failed?.has(transition);
      if (isLeftOut || (this.#isStopped && kind !== 'stop')) continue;
      if (!this.#try(effect) && transition !== null)
        failed = (failed ?? new Set<number>()).add(transition);
    }
  }

  /**
   * Empties the queue. Effects that stop an invoked actor, such as a running promise or callback,
   * run at once. All other effects are dropped.
   */
  stop(): void {
    this.#isStopped = true;
    const effects = [...this.#leaving, ...this.#held];
    this.#leaving = NONE;
    this.#held = NONE;
    for (const effect of effects) if (effect.kind === 'stop') this.#try(effect);
  }

  #try(effect: Effect): boolean {
    try {
      const work = this.#works?.get(effect);
      if (work) work.run(() => effect.run());
      else effect.run();
      return true;
    } catch (error) {
      this.#failed(effect, error);
      return false;
    }
  }
}
