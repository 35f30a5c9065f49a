import { NEEDS_XSTATE_5, UnsupportedXStateError } from '../errors/xstate.ts';
import { fieldsOf } from '../fields.ts';

export function unsupported(what: string): Error {
  return new UnsupportedXStateError(what);
}

export function isOfXState6(logic: unknown): boolean {
  const { transition, initialTransition, internalEventDescriptors } = fieldsOf(logic);
  if (typeof transition !== 'function') return false;
  // All logic of XState 6 has the first field; its earliest machines have only the second.
  return initialTransition !== undefined || internalEventDescriptors !== undefined;
}

/**
 * Refuses logic or an actor of XState 6, which a project may have installed next to the XState 5
 * that chartmesh uses.
 *
 * @throws UnsupportedXStateError
 */
export function refuseXState6(logicOrActor: unknown, subject: string): void {
  if (isOfXState6(logicOrActor) || isOfXState6(fieldsOf(logicOrActor).logic)) {
    throw unsupported(`${subject} comes from XState 6, and ${NEEDS_XSTATE_5}`);
  }
}
