import type { AnyActorRef, EventObject } from 'xstate';
import type { EntityRef } from '../../../actors/refs/entity-ref.ts';
import type { AbortCause } from '../../../errors/steps.ts';
import type { FailedAttempt } from '../../../inspect/events.ts';
import type { Clock } from '../../../ports.ts';
import type { Delayed } from '../../../xstate/actions.ts';
import type { Policies } from '../../compat/policies.ts';
import type { AttemptGate } from '../../machine/attempt-gate.ts';
import type { RunningAttempts } from '../../machine/running-attempts.ts';
import type { NodeTurns } from '../../machine/turns.ts';
import type { ActorPath, StoredEffect } from '../../record/entity-record.ts';
import type { RecordCodec } from '../../record/record-codec.ts';

/** Only events in this set count, so that no event from outside can pose as one. */
const failures = new WeakSet<EventObject>();

/** The event for an actor of an entity when one of its effects has thrown. The actor then fails. */
export function effectFailed(error: unknown): EventObject {
  const event = { type: 'chartmesh.effect.failed', error };
  failures.add(event);
  return event;
}

/** Throws the error of an event of `effectFailed`. */
export function throwIfFailed(event: EventObject & { readonly error?: unknown }): void {
  if (failures.has(event)) throw event.error;
}

/** An action, a message or a start of code. Effects run when their record is stored. */
export interface Effect {
  run(): void;
  /** The stored form, from which another process can run the effect. Null without such a form. */
  store(): StoredEffect | null;
  /** The actor that hears when the effect throws. */
  readonly self: AnyActorRef;
  /**
   * All actions of one transition have the same step. When an action throws, the later actions of
   * its step do not run. Effects with null always run.
   */
  readonly step: number | null;
  /** `start` and `stop` belong to the code of a promise, a callback or an observable. */
  readonly kind: 'start' | 'stop' | 'other';
}

/** Of the root machine. Logic of `fromTransition` has no `value`. */
export interface RootState {
  readonly status: string;
  readonly value?: unknown;
}

/** Hears of the transitions of the root machine. */
export interface StepWatch {
  begin(): void;
  /** The transition takes an edge of the chart, which need not change the snapshot. */
  tookEdge(): void;
  emit(event: unknown): void;
  /** After a transition that has not thrown. False when the machine has dropped the event. */
  end(event: EventObject, before: RootState | null, after: RootState, isMachine: boolean): boolean;
}

/** The calls of the wrapped logic of an entity. */
export interface EffectHost {
  /** The entity, as `kind/key`. */
  readonly id: string;
  readonly isRestoring: boolean;
  /** The record that is restored was halted or unreadable. */
  readonly wasHalted: boolean;
  readonly clock: Clock;
  readonly turns: NodeTurns;
  readonly gate: AttemptGate;
  readonly attempts: RunningAttempts;
  /** For values that hold no actors of the entity. */
  readonly codec: RecordCodec;
  /** The attempts of steps that have started, and whose outcomes are not stored yet. */
  openAttempts: number;
  /** Why running code is stopped: `cancelled`, unless the whole execution is being discarded. */
  readonly abortCause: AbortCause;
  /** The last record is stored: events of running code are dropped. */
  readonly isDeaf: boolean;
  /** Whether actions that change a context in place are looked for, which takes time. */
  readonly watchesContext: boolean;
  readonly policies: Pick<Policies, 'keptReplyTo'>;
  /** Null until the entity has a history or a feed. From then on its steps are counted. */
  readonly steps: StepWatch | null;
  /** The same for all effects of the present transition. */
  readonly step: number;
  /** For keys that stay the same when a crash makes an effect run again. */
  nextKey(): string;
  nextActorId(): string;
  /** Uniform in [0, 1). */
  chance(): number;
  /** The state of an actor has changed: a record is due. */
  touch(): void;
  /** The root machine has another state value than before its transition. */
  moved(): void;
  /** Tells of a fault that stops nothing, and of which no caller hears. */
  warn(error: unknown): void;
  /** Reports a failed attempt of a step to the node. */
  attemptFailed(failure: FailedAttempt): void;
  /**
   * The root has thrown for an event of `root.send`, before the event had any effect. With true the
   * root keeps its snapshot and goes on; with false it fails.
   */
  refuses(error: unknown): boolean;
  hold(effect: Effect): void;
  schedule(from: AnyActorRef, delayed: Delayed): void;
  /** Sends `GO_ON` at that date. The actor has the date in its own state, so it is not stored. */
  goOnAt(actor: AnyActorRef, due: number): void;
  cancel(from: AnyActorRef, id: string): void;
  /** Cancels all events that the actor has scheduled. */
  cancelAll(from: AnyActorRef): void;
  /** Holds a message for an actor outside the entity until the record is stored. */
  sendOut(from: AnyActorRef, to: object, event: EventObject): void;
  /** Takes a question into the next write. Its answer comes back under the `id`. */
  ask(to: EntityRef, event: EventObject, id: string): void;
  /** Null for an actor that has left the entity. */
  pathOf(actor: AnyActorRef): ActorPath | null;
}
