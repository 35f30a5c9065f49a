import type { ActorRefLike } from 'xstate';
import { plainDate } from '../../system/plain.ts';
import { clockOf } from '../../xstate/actors.ts';

/**
 * The current time in milliseconds since 1970, given a machine's `self`. Unlike `Date.now()`, it
 * follows a simulation's clock. In an entity, it is never earlier than the deadline of a delay that
 * has already fired, even if the node's clock is a little behind.
 */
export function now(self: ActorRefLike): number {
  return clockOf(self).now?.() ?? plainDate();
}
