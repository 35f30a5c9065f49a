/** The clock of the machine whose code is running. */
import type { ActorClock } from './actors.ts';

export type MachineTime = Pick<ActorClock, 'now' | 'firedAt'>;

/**
 * The global property that holds the clock of the machine whose code is running. It is a registered
 * symbol, because a machine may import a second copy of this package.
 */
const RUNNING = Symbol.for('chartmesh.runningClock');

interface Running {
  clock: MachineTime | null;
  /** When the message that is being processed was stored in the entity's inbox. */
  receivedAt?: number | undefined;
}

let shared: Running | undefined;

export function running(): Running {
  if (shared) return shared;
  const found: Running = Reflect.get(globalThis, RUNNING) ?? { clock: null };
  Reflect.set(globalThis, RUNNING, found);
  shared = found;
  return found;
}

/**
 * Runs synchronous code of an entity or a room with this clock as the current one, so that the code
 * can call `now()` without passing `self`.
 */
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
