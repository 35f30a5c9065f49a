/**
 * Hooks into the private function through which XState reports its inspection events. The public
 * `inspect` is too slow: it copies about five events for each transition, which takes as long as
 * the transition itself.
 */
import type { ActorRefLike, AnyTransitionDefinition, EventObject, InspectionEvent } from 'xstate';
import type { System } from './systems.ts';

/** An inspection event, before XState has copied it for inspectors. */
export interface Inspection {
  readonly type: InspectionEvent['type'];
  /** The receiver of an event may belong to another system, or to another node. */
  readonly actorRef: ActorRefLike;
  readonly sourceRef?: ActorRefLike | undefined;
  readonly event?: EventObject;
  readonly snapshot?: unknown;
  /**
   * The transitions that XState has selected for a microstep. Inspectors receive this field too.
   */
  readonly _transitions?: readonly AnyTransitionDefinition[];
}

export type Inspector = (inspection: Inspection) => void;

const SEND_EVENT = '_sendInspectionEvent';

/**
 * Replaces XState's private function for inspection events with `receive`, and returns the
 * original. If this version of XState lacks that function, it subscribes `receive` with the public
 * `inspect` instead, and returns null.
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
