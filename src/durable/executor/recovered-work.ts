/**
 * Tracks the work that a restored record listed as unfinished. That work may have crashed the
 * process that wrote the record, so crash-loop isolation watches it.
 */
import type { AnyActorRef } from 'xstate';
import type { EntityRecord } from '../record/entity-record.ts';
import type { EntityActors } from './entity-actors.ts';
import { isInvokedCode } from './logic/invoked-logic.ts';

/** The members of `Execution` that show whether the recovered work has led to further work. */
interface Execution {
  readonly isFinished: boolean;
  readonly hasUnrecordedEffects: boolean;
  hasDueDelays(): boolean;
}

export class RecoveredWork {
  /** True if the restored record has pending actions that have not run yet. */
  hasActions: boolean;
  readonly #execution: Execution;
  readonly #actors: EntityActors;
  /** The promises, callbacks, observables and steps that the restored record lists as running. */
  #invocations: readonly AnyActorRef[];

  /** Call it once the actors have started. `stored` is null for a new entity. */
  constructor(execution: Execution, actors: EntityActors, stored: EntityRecord | null) {
    this.#execution = execution;
    this.#actors = actors;
    this.#invocations = stored ? actors.tree.running(isInvokedCode) : [];
    this.hasActions = stored !== null && stored.effects.length > 0;
  }

  get isFinished(): boolean {
    return this.#execution.isFinished;
  }

  /**
   * Whether the entity is still busy with work that an earlier process left unfinished. That work
   * may have crashed the earlier process, and could crash this one too. Follow-up work also counts,
   * such as a promise that the machine invokes after a restored promise has failed.
   */
  get hasRecoveredWork(): boolean {
    const execution = this.#execution;
    // Actions that have run count as unfinished until a record says that they are done, since a
    // crash before that would run them again.
    if (this.hasEffects || execution.hasUnrecordedEffects || execution.hasDueDelays()) return true;
    const running = this.#actors.tree.running(isInvokedCode);
    return !running.every(isQueued) && this.#withStatus('done').length === 0;
  }

  /**
   * Whether the restored record's pending actions have yet to run, or one of its invocations (a
   * promise, a step and so on) is still running.
   */
  get hasEffects(): boolean {
    return this.hasActions || !this.#withStatus('active').every(isQueued);
  }

  /**
   * The names of the invocations that an earlier process left unfinished, and that run no code now
   * but may do so later:
   * - Those that the machine has stopped, for example after a timeout. It may invoke them again.
   * - Steps that wait for a concurrency permit.
   */
  get postponedCode(): readonly string[] {
    return [...this.#withStatus('stopped'), ...this.#withStatus('active').filter(isQueued)].map(
      ({ src }) => String(src),
    );
  }

  /** The names of the invoked code (promises, steps and so on) that starts after the next write. */
  get startingCode(): readonly string[] {
    return this.#starting.map(({ src }) => String(src));
  }

  /**
   * Treats the invocations that start after the next write as if a crashed process had left them
   * unfinished. Call it when the machine restarts code that may have caused a crash. Only such
   * unfinished work is watched by `crash-isolation.ts`, which looks for the entity that keeps
   * crashing the process. Another crash during these invocations then counts against this entity.
   */
  treatStartsAsRecovered(): void {
    this.#invocations = this.#starting;
  }

  get #starting(): readonly AnyActorRef[] {
    const starts = this.#actors.effects.held.filter(({ kind }) => kind === 'start');
    return starts
      .map(({ self }) => self)
      .filter((actor) => isInvokedCode(actor) && actor.getSnapshot().status === 'active');
  }

  #withStatus(status: string): readonly AnyActorRef[] {
    return this.#invocations.filter((each) => each.getSnapshot().status === status);
  }
}

/** Whether the actor is a step that waits for a permit, and so runs no code at present. */
function isQueued(actor: AnyActorRef): boolean {
  return actor.getSnapshot().step?.status === 'queued';
}
