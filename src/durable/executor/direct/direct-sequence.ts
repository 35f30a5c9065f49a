/**
 * The root of a job on the direct path. It takes the chart's edge when a step has succeeded. Any
 * other event goes to XState's actors, which then replace it. See docs/internals/job-paths.md.
 */
import type { AnyActorLogic, AnyActorRef, AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { BareActor, BareSystem } from '../../../xstate/bare-actor.ts';
import { INIT_EVENT, STOP_EVENT } from '../../../xstate/logic.ts';
import { persistedWith } from '../../../xstate/snapshots.ts';
import type { EntityRecord, StoredActor } from '../../record/entity-record.ts';
import type { Plan, PlannedEdge, PlannedState } from '../../sequence/direct-plan.ts';
import { isEligibleRecord } from '../../sequence/eligibility.ts';
import type { SequenceContext } from '../../sequence/parts.ts';
import { firstContext, outputOf } from '../../sequence/sequence-machine.ts';
import type { EffectHost } from '../logic/effects.ts';
import type { PreparedMachine } from '../logic/prepare-machine.ts';
import { sequenceMismatch } from '../migration/edited-sequences.ts';
import { DirectStep } from './direct-step.ts';

export interface DirectHost
  extends Pick<EffectHost, 'id' | 'clock' | 'transitions' | 'watchesContext'>,
    Pick<EffectHost, 'markDirty' | 'moved' | 'warn'> {
  withClock<T>(run: () => T): T;
  rootFailed(error: unknown): void;
  /** Creates XState's actors from the present snapshot, and passes them to `passTo`. */
  moveToActors(): void;
}

/** Where a job begins: in the state of its record, or in the first state with an input. */
interface Beginning {
  readonly state: PlannedState;
  readonly stored: StoredActor | undefined;
  readonly input: unknown;
}

/** Returns null if the job needs XState's actors. `record` is null for a new job. */
export function beginningOf(
  plan: Plan | null,
  record: EntityRecord | null,
  input: unknown,
): Beginning | null {
  const state = record ? plan?.states.get(record.root.value) : plan?.initial;
  if (!state?.step || (record && !isEligibleRecord(record))) return null;
  return { state, stored: record?.root, input };
}

/** Whether a record of the present version is on the direct path, and has nothing to reconcile. */
export function fitsAsStored({ plan }: PreparedMachine, record: EntityRecord): boolean {
  const { root } = record;
  const machine = beginningOf(plan, record, undefined)?.state.blank.machine;
  return machine !== undefined && sequenceMismatch(machine, root, root.context, true) === null;
}

export class DirectSequence extends BareActor<AnyMachineSnapshot> {
  /** The wrapped machine, which XState's root actor would run. */
  readonly logic: AnyActorLogic;
  protected snapshot: AnyMachineSnapshot;
  readonly #host: DirectHost;
  readonly #machine: PreparedMachine;
  #step: DirectStep | null = null;

  constructor(machine: PreparedMachine, host: DirectHost, { state, stored, input }: Beginning) {
    super(host.id, null, new BareSystem());
    this.logic = machine.logic;
    this.#host = host;
    this.#machine = machine;
    this.snapshot = state.blank;
    if (stored) this.#restore(state, stored);
    else this.#create(state, input);
  }

  getPersistedSnapshot() {
    if (this.#step && !this.successor) return persistedWith(this.snapshot, this.#step.ref);
    return this.logic.getPersistedSnapshot(this.getSnapshot());
  }

  requestActors(): void {
    // A function of the application may attach an inspector during a transition, when the snapshots
    // are about to be replaced.
    if (!this.isBusy && !this.#step?.isBusy) this.#host.moveToActors();
    else this.#host.clock.endOfTurn(() => this.#host.moveToActors());
  }

  /**
   * Gives the job to a root actor that was restored from `getPersistedSnapshot`, and has not
   * started. `passed` is called if a step has moved to an actor too.
   */
  passTo(root: AnyActorRef, passed: (from: AnyActorRef, to: AnyActorRef) => void): void {
    const step = this.#step;
    const restored = root.getSnapshot();
    // The context is not copied, because a running step may hold parts of it.
    restored.context = this.snapshot.context;
    this.successor = root;
    if (step === null) return;
    step.passTo(restored.children[step.id]);
    passed(step.ref, restored.children[step.id]);
  }

  protected begin(): void {
    this.#step?.start();
    this.reportSnapshot();
  }

  protected process(event: AnyEventObject): void {
    const step = this.#step;
    if (event.type === STOP_EVENT) {
      this.snapshot = this.#snapshotOf(this.snapshot, this.snapshot.context, null);
      this.snapshot.status = 'stopped';
      this.#host.markDirty();
      return step?.stop();
    }
    const args = { context: this.snapshot.context, event, self: this.ref };
    const edges = event.type === step?.planned.doneEvent ? step.planned.onDone : [];
    const edge = edges.find(({ guard }) => guard(args));
    if (edge) return this.#take(edge, event);
    // A step that has ended needs no actor, since its result is in the event.
    if (step?.getSnapshot().status !== 'active')
      this.snapshot = this.#snapshotOf(this.snapshot, args.context, null);
    this.#host.moveToActors();
    this.successor?.send(event);
  }

  protected ended(): void {
    if (this.snapshot.status === 'error') this.#host.rootFailed(this.snapshot.error);
  }

  #restore({ blank, step }: PlannedState, { context, children }: StoredActor): void {
    const child = step && new DirectStep(this, step, undefined, children?.[step.name]?.snapshot);
    this.snapshot = this.#snapshotOf(blank, context, child);
  }

  #create(state: PlannedState, input: unknown): void {
    const host = this.#host;
    const event = { type: INIT_EVENT, input };
    host.transitions?.begin(null);
    try {
      this.snapshot = host.withClock(() => this.#enter(state, firstContext(event), event));
    } catch (error) {
      this.fail(error);
    }
    host.transitions?.end(event, null, this.snapshot, true);
    host.markDirty();
  }

  /** @throws what the application's function for the next input or for the output throws */
  #take({ definition, changes, target }: PlannedEdge, event: AnyEventObject): void {
    const host = this.#host;
    const before = this.snapshot;
    const checkContext = this.#machine.watchRoot(host, before.context, event);
    host.transitions?.begin(before);
    try {
      this.snapshot = host.withClock(() => {
        let { context } = before;
        for (const change of changes)
          context = Object.assign({}, context, change({ context, event, self: this.ref }));
        return this.#enter(target, context, event);
      });
    } finally {
      checkContext?.();
    }
    this.reportEdge(definition, event, this.snapshot);
    host.moved();
    host.transitions?.end(event, before, this.snapshot, true);
    host.markDirty();
    this.begin();
  }

  #enter({ blank, step }: PlannedState, context: SequenceContext, event: AnyEventObject) {
    const args = { context, event, self: this.ref };
    if (step)
      return this.#snapshotOf(blank, context, new DirectStep(this, step, step.inputOf(args)));
    return Object.assign(this.#snapshotOf(blank, context, null), { output: outputOf(args) });
  }

  /** Makes `step` the present step, and returns a snapshot that has it as its child. */
  #snapshotOf(blank: AnyMachineSnapshot, context: unknown, step: DirectStep | null) {
    const snapshot = { ...blank };
    snapshot.context = context;
    snapshot.children = {};
    if (step) snapshot.children[step.id] = step.ref;
    this.#step = step;
    return snapshot;
  }
}
