/** The time as a machine reads it, so that simulations and late delays get the right one. */
import type { ActorRefLike } from 'xstate';
import { plainDate } from '../../system/plain.ts';
import { type ActorClock, clockOf } from '../../xstate/actors.ts';

type MachineTime = Pick<ActorClock, 'now' | 'firedAt'>;

/**
 * The global property that holds the clock of the entity whose code is running. It is a registered
 * symbol, because a machine may import a second copy of this package.
 */
const RUNNING = Symbol.for('chartmesh.runningClock');

interface Running {
  clock: MachineTime | null;
}

let shared: Running | undefined;

function running(): Running {
  if (shared) return shared;
  const found: Running = Reflect.get(globalThis, RUNNING) ?? { clock: null };
  Reflect.set(globalThis, RUNNING, found);
  shared = found;
  return found;
}

/** Runs synchronous code of an entity, in which `now()` needs no `self`. */
export function withClock<T>(clock: MachineTime, run: () => T): T {
  const holder = running();
  const outer = holder.clock;
  holder.clock = clock;
  try {
    return run();
  } finally {
    holder.clock = outer;
  }
}

/**
 * The current time in milliseconds since 1970. Unlike `Date.now()`, it follows a simulation's
 * clock. In an entity, it is never earlier than the deadline of a delay that has already fired,
 * even if the node's clock is a little behind.
 *
 * Guards, actions, inputs and delays of an entity need no `self`. Pass `self` where XState provides
 * it, if the machine also runs in plain XState with a simulated clock. Without either, as after an
 * `await` in a step, it is the system's time.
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
 * The deadline of the entity's delay that fired last, in milliseconds since 1970. Use it in place
 * of `now()` for the date of a scheduled run, which may start late after downtime. Before the first
 * delay, and outside an entity, it is the current time.
 */
export function scheduledAt(self?: ActorRefLike): number {
  return timeOf(self)?.firedAt || now(self);
}

function timeOf(self: ActorRefLike | undefined): MachineTime | null {
  return (self && clockOf(self)) ?? running().clock;
}
