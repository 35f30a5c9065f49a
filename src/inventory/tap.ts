/** Hears of each step of the actors in a system. */
import {
  type ActorRefLike,
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyTransitionDefinition,
  isMachineSnapshot,
} from 'xstate';
import { parentOf } from '../xstate/actors.ts';
import {
  edgesIn,
  type Inspection,
  type Inspector,
  replaceInspector,
} from '../xstate/inspection.ts';

/** Notes the steps of one actor. */
export interface Recorder {
  /** Makes the events for inspectors. Only the recorder of a root has it. */
  forward: Inspector | null;
  took(transitions: readonly AnyTransitionDefinition[], event: string): void;
  /** A step is over. The first one is the start. */
  rested(snapshot: AnyMachineSnapshot): void;
  ended(): void;
  /** The actor goes on elsewhere, or later. */
  left(): void;
  /** Null when there are too many machines. */
  forChild(child: AnyActorRef, snapshot: AnyMachineSnapshot): Recorder | null;
}

/** Names a hidden property of each actor, as a `WeakMap` would take more memory and time. */
const RECORDER = Symbol('chartmesh.recorder');

type Recorded = ActorRefLike & { readonly [RECORDER]?: Recorder | undefined };

/** Call this before the start of the root actor. */
export function tap(root: AnyActorRef, recorder: Recorder): void {
  attach(root, recorder);
  recorder.forward = replaceInspector(root.system, receive);
}

function attach(actor: ActorRefLike, recorder: Recorder): void {
  Object.defineProperty(actor, RECORDER, { value: recorder });
}

/** XState does not report a root actor that ends with an error. */
export function failed(actor: AnyActorRef): void {
  recorderOf(actor)?.ended();
}

/** Call this before the stop of an actor that goes on elsewhere, or later. */
export function left(actor: AnyActorRef): void {
  const recorder = recorderOf(actor);
  if (recorder === undefined) return;
  recorder.left();
  const { children = {} } = actor.getSnapshot();
  for (const child of Object.values<AnyActorRef | undefined>(children)) if (child) left(child);
}

/** All systems share this function. */
function receive(inspection: Inspection): void {
  try {
    pass(inspection);
  } catch {
    // What is noted for people must not stop an actor.
  }
  let root = inspection.sourceRef ?? inspection.actorRef;
  for (let parent = parentOf(root); parent; parent = parentOf(root)) root = parent;
  recorderOf(root)?.forward?.(inspection);
}

/** Undefined for logic without states. */
export function recorderOf(actor: ActorRefLike): Recorder | undefined {
  const { [RECORDER]: recorder }: Recorded = actor;
  return recorder;
}

/** Reads only the fields of each type, as V8 is slow with objects of so many shapes. */
function pass(inspection: Inspection): void {
  const { type } = inspection;
  if (type === '@xstate.microstep') {
    const edges = edgesIn(inspection);
    if (edges.length > 0)
      recorderOf(inspection.actorRef)?.took(edges, inspection.event?.type ?? '');
  } else if (type === '@xstate.snapshot') {
    const { actorRef, snapshot } = inspection;
    if (isMachineSnapshot(snapshot)) known(actorRef, snapshot)?.rested(snapshot);
  } else if (
    type === '@xstate.event' &&
    inspection.sourceRef &&
    isFailure(inspection.event?.type)
  ) {
    recorderOf(inspection.sourceRef)?.ended();
  }
}

function known(actor: ActorRefLike, snapshot: AnyMachineSnapshot): Recorder | undefined {
  const present = recorderOf(actor);
  if (present) return present;
  const parent = parentOf(actor);
  const created = parent && recorderOf(parent)?.forChild(actor as AnyActorRef, snapshot);
  if (created) attach(actor, created);
  return created ?? undefined;
}

/** A machine may send a value without a type, such as an answer. */
function isFailure(type: unknown): boolean {
  return typeof type === 'string' && type.startsWith('xstate.error.actor.');
}
