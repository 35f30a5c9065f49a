/**
 * The function to which XState tells each step. The public `inspect` copies some five events for a
 * step, which takes as long as the step itself.
 */
import type { ActorRefLike, AnyTransitionDefinition, EventObject, InspectionEvent } from 'xstate';
import type { System } from './systems.ts';

/** An event for inspectors, before it is copied. */
export interface Told {
  readonly type: InspectionEvent['type'];
  /** The receiver of an event may belong to another system, or to another node. */
  readonly actorRef: ActorRefLike;
  readonly sourceRef?: ActorRefLike | undefined;
  readonly event?: EventObject;
  readonly snapshot?: unknown;
  /** Inspectors get them as well. They say which edges of the chart were taken. */
  readonly _transitions?: readonly AnyTransitionDefinition[];
}

export type Tell = (told: Told) => void;

const TELL = '_sendInspectionEvent';

/**
 * Puts the function in place of XState's own, which is returned. Null: a version of XState without
 * it, so that `inspect` tells the function.
 */
export function replaceTell(system: System, hear: Tell): Tell | null {
  const tell: unknown = Reflect.get(system, TELL);
  if (typeof tell !== 'function') {
    system.inspect((event) => hear(event as Told));
    return null;
  }
  Reflect.set(system, TELL, hear);
  return tell as Tell;
}

export function edgesIn({ _transitions }: Told): readonly AnyTransitionDefinition[] {
  return _transitions ?? [];
}
