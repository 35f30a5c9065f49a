import type { ActorRefLike } from 'xstate';
import { plainDate } from '../../system/plain.ts';
import { clockOf } from '../../xstate/actors.ts';

/**
 * The current time in milliseconds since 1970, given a machine's `self`. Unlike `Date.now()`, it
 * follows a simulation's clock, and in an entity it is never earlier than a delay that has fired.
 */
export function now(self: ActorRefLike): number {
  return clockOf(self).now?.() ?? plainDate();
}
