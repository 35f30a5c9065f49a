/**
 * The function to which XState reports each step. The public `inspect` copies some five events for
 * a step, which takes as long as the step itself.
 */
import type { ActorRefLike, AnyTransitionDefinition, EventObject, InspectionEvent } from 'xstate';
import type { System } from './systems.ts';

/** An event for inspectors, before it is copied. */
export interface Inspection {
  readonly type: InspectionEvent['type'];
  /** The receiver of an event may belong to another system, or to another node. */
  readonly actorRef: ActorRefLike;
  readonly sourceRef?: ActorRefLike | undefined;
  readonly event?: EventObject;
  readonly snapshot?: unknown;
  /** Inspectors get them as well. They say which edges of the chart were selected. */
  readonly _transitions?: readonly AnyTransitionDefinition[];
}

export type Inspector = (inspection: Inspection) => void;

const SEND_EVENT = '_sendInspectionEvent';

/**
 * Puts the function in place of XState's own, which is returned. Null: a version of XState without
 * it, so that `inspect` calls the function.
 */
export function replaceInspector(system: System, receive: Inspector): Inspector | null {
  const original: unknown = Reflect.get(system, SEND_EVENT);
  if (typeof original !== 'function') {
    system.inspect((event) => receive(event as Inspection));
    return null;
  }
  Reflect.set(system, SEND_EVENT, receive);
  return original as Inspector;
}

export function edgesIn({ _transitions }: Inspection): readonly AnyTransitionDefinition[] {
  return _transitions ?? [];
}
