/**
 * A stand-in for an XState actor, which has only a snapshot and a mailbox. It lets logic that was
 * written for actors run without the cost of XState's `Actor`, and can pass its role on to one.
 */
import type { AnyActorRef, AnyEventObject, AnyTransitionDefinition } from 'xstate';
import type { Inspector } from './inspection.ts';
import { STOP_EVENT } from './logic.ts';

/** The interface through which an entity drives both XState's actors and bare ones. */
type DrivenActor = Pick<
  AnyActorRef,
  'id' | 'src' | '_parent' | 'start' | 'stop' | 'send' | 'getSnapshot' | 'getPersistedSnapshot'
>;

interface BareSnapshot {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly output: unknown;
  readonly error: unknown;
}

function ignore(): void {}

/** The members of an actor system that the other modules of this folder use. */
export class BareSystem {
  _sendInspectionEvent: Inspector = ignore;
  readonly scheduler: { cancelAll(actor: AnyActorRef): void } = { cancelAll: ignore };

  _relay(_source: unknown, target: DrivenActor, event: AnyEventObject): void {
    target.send(event);
  }

  getSnapshot(): object {
    return { _scheduledEvents: {} };
  }
}

export abstract class BareActor<TSnapshot extends BareSnapshot> implements DrivenActor {
  readonly id: string;
  readonly src: string;
  readonly system: BareSystem;
  declare readonly _parent?: AnyActorRef;
  protected abstract snapshot: TSnapshot;
  /** The XState actor that has taken over. Whoever still holds this object reaches that actor. */
  protected successor: AnyActorRef | null = null;
  /** True before the start, and while an event is processed. Further events wait meanwhile. */
  #isBusy = true;
  #mailbox: AnyEventObject[] | null = null;

  constructor(id: string, parent: AnyActorRef | null, system: BareSystem) {
    this.id = id;
    this.src = id;
    this.system = system;
    if (parent) this._parent = parent;
  }

  abstract getPersistedSnapshot(): ReturnType<DrivenActor['getPersistedSnapshot']>;
  /** Asks for XState's actors in place of the bare ones of this system, as an inspector needs. */
  abstract requestActors(): void;
  /** Starts the work of the first snapshot. */
  protected abstract begin(): void;
  /** Sets the next snapshot, and starts its work. */
  protected abstract process(event: AnyEventObject): void;
  /** Called once, when the snapshot is no longer active. */
  protected abstract ended(): void;

  /** This actor, typed for code that takes XState's. That code may use only `DrivenActor`. */
  get ref(): AnyActorRef {
    return this as DrivenActor as AnyActorRef;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  getSnapshot(): TSnapshot {
    return this.successor ? this.successor.getSnapshot() : this.snapshot;
  }

  start(): void {
    if (this.snapshot.status === 'active') this.#run(null);
    else this.#end();
  }

  stop(): void {
    this.#mailbox = null;
    this.send({ type: STOP_EVENT });
  }

  send(event: AnyEventObject): void {
    if (this.successor) this.successor.send(event);
    else if (this.snapshot.status !== 'active') return;
    else if (this.#isBusy) this.#mailbox = [...(this.#mailbox ?? []), event];
    else this.#run(event);
  }

  _send(event: AnyEventObject): void {
    this.send(event);
  }

  /** Reports a transition to the inventory and the history, as XState does. */
  protected reportEdge(edge: AnyTransitionDefinition, event: AnyEventObject, snapshot: TSnapshot) {
    const type = '@xstate.microstep';
    const actorRef = this.ref;
    this.system._sendInspectionEvent({ type, actorRef, event, snapshot, _transitions: [edge] });
  }

  protected reportSnapshot(): void {
    const { ref: actorRef, snapshot } = this;
    this.system._sendInspectionEvent({ type: '@xstate.snapshot', actorRef, snapshot });
  }

  /** As in XState, an error of the logic becomes the actor's own, which `ended` passes on. */
  protected fail(error: unknown): void {
    this.snapshot = { ...this.snapshot, status: 'error', error };
  }

  /** Processes an event, or the start for null, and then the events that have arrived meanwhile. */
  #run(event: AnyEventObject | null): void {
    this.#isBusy = true;
    try {
      if (event === null) this.begin();
      else this.process(event);
    } catch (error) {
      this.fail(error);
    }
    if (this.snapshot.status !== 'active') return this.#end();
    this.#isBusy = false;
    for (let next = this.#mailbox?.shift(); next; next = this.#mailbox?.shift()) this.send(next);
  }

  #end(): void {
    this.system.scheduler.cancelAll(this.ref);
    this.ended();
  }
}
