/**
 * The display names of actors in the inspector. They are kept separately, so that an actor's own
 * `id` stays unchanged.
 */
import type { ActorRefLike } from 'xstate';
import { parentOf } from '../../xstate/actors.ts';
import type { Inspect } from './launch.ts';

export const shownNames = new WeakMap<ActorRefLike, string>();

/**
 * Names the root actor. XState reports it while creating it, before its creator has a reference.
 */
export function shownAs(name: string, inspect: Inspect): Inspect {
  return (event) => {
    if (event.type === '@xstate.actor' && !parentOf(event.actorRef))
      shownNames.set(event.actorRef, name);
    inspect(event);
  };
}
