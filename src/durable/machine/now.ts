/**
 * The functions with which a machine reads the time. Unlike `Date.now()`, they follow a simulated
 * clock, and can return the scheduled time of a delay that has fired late.
 */
import type { ActorRefLike } from 'xstate';
import { plainDate } from '../../system/plain.ts';
import { clockOf } from '../../xstate/actors.ts';
import { type MachineTime, running } from '../../xstate/running-clock.ts';

export { withClock } from '../../xstate/running-clock.ts';

/**
 * Calls `run`, which synchronously delivers an event to an entity, so that `receivedAt()` returns
 * `at` meanwhile. `at` is undefined for an event that was not stored first, such as an `ask`.
 */
export function withReceivedAt<T>(at: number | undefined, run: () => T): T {
  const holder = running();
  const outer = holder.receivedAt;
  holder.receivedAt = at;
  try {
    return run();
  } finally {
    holder.receivedAt = outer;
  }
}

/** When the present event was stored. Undefined for a direct call or a delay. */
export function storedAt(): number | undefined {
  return running().receivedAt;
}

/**
 * The current time in milliseconds since 1970. Unlike `Date.now()`, it follows a simulation's
 * clock. On a node, it is never earlier than the deadline of a delay that has already fired,
 * even if the node's clock is a little behind.
 *
 * In the guards, actions, inputs and delays of an entity or a room, you can call it without the
 * argument `self`. Pass `self` where XState provides it, if the machine also runs in plain XState
 * with a simulated clock. Anywhere else, for example after an `await` in a step, a call without
 * `self` returns the system time.
 *
 * @example
 * ```ts
 * import { now } from 'chartmesh/machine';
 * import { setup } from 'xstate';
 *
 * export const sale = setup({
 *   types: { context: {} as { returnableUntil: number } },
 *   guards: { isInTime: ({ context }) => now() < context.returnableUntil },
 * }).createMachine({
 *   context: () => ({ returnableUntil: now() + 30 * 86_400_000 }),
 *   initial: 'sold',
 *   states: { sold: { on: { return: { guard: 'isInTime', target: 'returned' } } }, returned: {} },
 * });
 * ```
 */
export function now(self?: ActorRefLike): number {
  return timeOf(self)?.now?.() ?? plainDate();
}

/**
 * When the current event was stored, in milliseconds since 1970, if it is a post or a message from
 * another entity. For any other event, such as an `ask` or a delay, it is `now()`. Use it in a
 * guard that compares an event with a deadline, because an event that was posted in time may be
 * processed late, for example after a deploy.
 *
 * The time comes from the store's clock. It is also what decides whether the event runs before or
 * after a delay. Guards, `assign`, inputs and delays can read it, also in the transitions that
 * follow by `always` or `raise`. Other actions run after the state is stored, when this function
 * returns the same as `now()`, so pass them the value as a parameter.
 *
 * A deferred event keeps the time at which it was first stored. A dead letter that is resent gets a
 * new time.
 *
 * @example
 * ```ts
 * import { now, receivedAt } from 'chartmesh/machine';
 * import { setup } from 'xstate';
 *
 * export const auction = setup({
 *   types: { context: {} as { endsAt: number } },
 *   guards: { isInTime: ({ context }) => receivedAt() < context.endsAt },
 * }).createMachine({
 *   context: () => ({ endsAt: now() + 600_000 }),
 *   initial: 'open',
 *   states: { open: { on: { buy: { guard: 'isInTime', target: 'sold' } } }, sold: {} },
 * });
 * ```
 */
export function receivedAt(self?: ActorRefLike): number {
  // Read the clock in any case: that tells `explore` that the machine depends on the time.
  const present = now(self);
  return running().receivedAt ?? present;
}

/**
 * The deadline of the entity's delay that fired last, in milliseconds since 1970. Use it in place
 * of `now()` for the date of a scheduled run, which may start late after downtime. Before the first
 * delay, and outside an entity, it is the current time.
 *
 * Each later delay that fires changes the value, even a short wait between two steps. So copy the
 * value into the context in the transition that the scheduled delay triggers.
 */
export function scheduledAt(self?: ActorRefLike): number {
  return timeOf(self)?.firedAt || now(self);
}

function timeOf(self: ActorRefLike | undefined): MachineTime | null {
  return (self && clockOf(self)) ?? running().clock;
}
