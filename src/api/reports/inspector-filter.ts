/**
 * Hides the routine events of a node's internal statecharts from the inspector. They would displace
 * the useful events, because the inspector's server keeps only the last 200 events for a browser
 * tab that opens later.
 */
import type { ActorRefLike, InspectionEvent } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { logicOf } from '../../xstate/actors.ts';

export class InspectorFilter {
  /**
   * The seeds that lead to this node. They are still redialled, since the address may lead to
   * another node later, as behind a load balancer.
   */
  readonly #ownSeeds = new WeakSet<ActorRefLike>();

  /** Returns the event as the inspector should see it, or null to leave it out. */
  pass(event: InspectionEvent): InspectionEvent | null {
    if (isEffect(event.actorRef) || this.#isRedialOfSelf(event)) return null;
    const isFromEffect = 'sourceRef' in event && event.sourceRef && isEffect(event.sourceRef);
    return isFromEffect ? { ...event, sourceRef: undefined } : event;
  }

  #isRedialOfSelf(event: InspectionEvent): boolean {
    const { actorRef } = event;
    if (!this.#ownSeeds.has(actorRef)) {
      const state = event.type === '@xstate.snapshot' && fieldsOf(event.snapshot).value;
      if (state === 'itself') this.#ownSeeds.add(actorRef);
      return false;
    }
    if (!('event' in event)) return true;
    const { type } = event.event;
    if (type === 'round.self' || type.startsWith('xstate.after.')) return true;
    this.#ownSeeds.delete(actorRef);
    return false;
  }
}

/** Dials, the listener and the goodbye are callback actors, which have no states to draw. */
function isEffect(actor: ActorRefLike): boolean {
  return typeof logicOf(actor)?.config === 'function';
}
