/**
 * The functions of the installed XState. The build redirects every import of 'xstate' here, and
 * fails if one is not listed.
 *
 * A named import of a function that XState 6 lacks would be a SyntaxError before any code runs. A
 * namespace links with every version, so the check below can name the cause. Each member is read by
 * its name, since destructuring or `in` would make bundlers keep all of XState.
 */
import * as xstate from 'xstate';
import { NEEDS_XSTATE_5, UnsupportedXStateError } from '../errors/xstate.ts';

// XState does not export its version, so detect it by its exports. `getNextTransitions` is the most
// recently added of the functions below.
if (xstate.assign === undefined) refuse('XState 6');
if (xstate.getNextTransitions === undefined) refuse('an earlier release of XState');

function refuse(release: string): never {
  throw new UnsupportedXStateError(`${release} is installed, and ${NEEDS_XSTATE_5}`);
}

export const assertEvent = xstate.assertEvent;
export const assign = xstate.assign;
export const cancel = xstate.cancel;
export const createActor = xstate.createActor;
export const createEmptyActor = xstate.createEmptyActor;
export const createMachine = xstate.createMachine;
export const emit = xstate.emit;
export const enqueueActions = xstate.enqueueActions;
export const fromCallback = xstate.fromCallback;
export const fromObservable = xstate.fromObservable;
export const fromPromise = xstate.fromPromise;
export const fromTransition = xstate.fromTransition;
export const getNextTransitions = xstate.getNextTransitions;
export const isMachineSnapshot = xstate.isMachineSnapshot;
export const log = xstate.log;
export const matchesState = xstate.matchesState;
export const not = xstate.not;
export const raise = xstate.raise;
export const sendTo = xstate.sendTo;
export const setup = xstate.setup;
export const spawnChild = xstate.spawnChild;
export const stopChild = xstate.stopChild;
export const transition = xstate.transition;
