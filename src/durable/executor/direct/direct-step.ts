/**
 * A step on the direct path. It runs the same logic as a step's actor does (`step-logic.ts`), so it
 * has no rules of its own about attempts, permits, retries or keys.
 */
import type { AnyActorLogic, AnyActorRef, AnyActorScope, AnyEventObject } from 'xstate';
import { BareActor } from '../../../xstate/bare-actor.ts';
import { persisted } from '../../../xstate/snapshots.ts';
import { IS_UNWRITTEN } from '../../machine/no-attempt.ts';
import type { StoredActor } from '../../record/entity-record.ts';
import type { PlannedStep } from '../../sequence/direct-plan.ts';
import type { CodeState } from '../logic/invoked-state.ts';
import { lateCalls } from '../logic/late-calls.ts';
import { latestAttempts } from '../logic/step-attempt.ts';

type Parent = Pick<BareActor<never>, 'ref' | 'system' | 'send' | 'requestActors'>;

export class DirectStep extends BareActor<CodeState> {
  readonly planned: PlannedStep;
  protected snapshot: CodeState;
  readonly #parent: Parent;
  readonly #logic: AnyActorLogic;
  /** The logic of a step uses only `self` and `system`. All its attempts share this object. */
  readonly #scope: AnyActorScope;

  /** Restores the step from `stored`, or creates it with `input`. */
  constructor(parent: Parent, planned: PlannedStep, input: unknown, stored?: StoredActor) {
    super(planned.name, parent.ref, parent.system);
    this.planned = planned;
    this.#parent = parent;
    this.#logic = planned.logic;
    this.#scope = { self: this.ref, system: this.ref.system } as AnyActorScope;
    this.snapshot = stored
      ? this.#logic.restoreSnapshot?.(persisted(stored), this.#scope)
      : this.#logic.getInitialSnapshot(this.#scope, input);
  }

  getPersistedSnapshot() {
    return this.#logic.getPersistedSnapshot(this.getSnapshot());
  }

  requestActors(): void {
    this.#parent.requestActors();
  }

  /** Gives the step's attempts to an actor that has its snapshot. They continue undisturbed. */
  passTo(actor: AnyActorRef): void {
    this.successor = actor;
    this.#scope.self = actor;
    this.#scope.system = actor.system;
    const [attempt, late] = [latestAttempts.get(this), lateCalls.get(this)];
    if (attempt) latestAttempts.set(actor, attempt);
    if (late) lateCalls.set(actor, late);
    Reflect.set(actor, IS_UNWRITTEN, Reflect.get(this, IS_UNWRITTEN));
  }

  protected begin(): void {
    this.#logic.start?.(this.snapshot, this.#scope);
  }

  protected process(event: AnyEventObject): void {
    this.snapshot = this.#logic.transition(this.snapshot, event, this.#scope);
  }

  protected ended(): void {
    const { status, output, error } = this.snapshot;
    const { doneEvent, errorEvent, name: actorId } = this.planned;
    if (status === 'done') this.#parent.send({ type: doneEvent, output, actorId });
    if (status === 'error') this.#parent.send({ type: errorEvent, error, actorId });
  }
}
