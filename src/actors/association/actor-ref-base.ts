/**
 * The members that XState requires of a `sendTo` target, besides `send`. The methods that read
 * state throw, since the actor may run on another node. XState calls none of them on a target.
 */
import { type AnyActorRef, createEmptyActor, type Snapshot, type Subscription } from 'xstate';
import { RemoteStateError } from '../../errors/actors.ts';

let system: AnyActorRef['system'] | null = null;

/** A registered symbol, since a machine may come with a second copy of this package. */
const REFERENCE = Symbol.for('chartmesh.reference');

export abstract class ActorRefBase {
  /** Lets the `reply` of any copy of this package recognise the references of any node. */
  static [Symbol.hasInstance](value: unknown): boolean {
    if (typeof value !== 'object' || value === null || !(REFERENCE in value)) return false;
    // biome-ignore lint/complexity/noThisInStatic: each subclass has this method, and is `this`
    return this === ActorRefBase || Object.prototype.isPrototypeOf.call(this.prototype, value);
  }

  get [REFERENCE](): true {
    return true;
  }

  abstract readonly id: string;
  declare readonly [Symbol.observable]: AnyActorRef[typeof Symbol.observable];

  get src(): string {
    return 'chartmesh';
  }

  get sessionId(): string {
    return this.id;
  }

  /** A placeholder, because XState requires every actor reference to have a system. */
  get system(): AnyActorRef['system'] {
    system ??= createEmptyActor().system;
    return system;
  }

  /** How `console.log` prints the reference. */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return `${this.constructor.name.replace(/^_/, '')}(${this.id})`;
  }

  start(): void {}

  /** @throws RemoteStateError always: use `snapshot()` */
  getSnapshot(): Snapshot<undefined> {
    throw new RemoteStateError('getSnapshot');
  }

  /** @throws RemoteStateError always: use `snapshot()` */
  getPersistedSnapshot(): Snapshot<unknown> {
    throw new RemoteStateError('getPersistedSnapshot');
  }

  /** @throws RemoteStateError always: use `snapshots$` */
  subscribe(..._observer: readonly unknown[]): Subscription {
    throw new RemoteStateError('subscribe');
  }

  /** For `from(ref)` of RxJS. @throws RemoteStateError always: use `snapshots$` */
  '@@observable'(): never {
    throw new RemoteStateError('subscribe');
  }

  /** @throws RemoteStateError always: let the actor send its events to a reference */
  on(..._handler: readonly unknown[]): Subscription {
    throw new RemoteStateError('on');
  }

  /** @throws RemoteStateError always: use `snapshots$` */
  select<T>(_selector: (snapshot: Snapshot<undefined>) => T): {
    subscribe(): Subscription;
    get(): T;
  } {
    throw new RemoteStateError('select');
  }
}

/** Digits of the uid in a log: enough to distinguish two runs of a node. */
const SHOWN_UID_DIGITS = 8;

/** Identifies one run of a node in logs. Every node computes the same string. */
export function runText({
  nodeId,
  uid,
}: {
  readonly nodeId: string;
  readonly uid: string;
}): string {
  return `${nodeId}/${uid.slice(0, SHOWN_UID_DIGITS)}`;
}
