/** How the end of an actor is reported. */
import type { EndReason } from '../association/actor-table.ts';
import type { Ref } from '../refs/ref.ts';

/**
 * `normal`: the actor finished. `stopped`: a call stopped the actor. `error`: the actor failed.
 * `no_actor`: the actor does not exist, or had already ended. `node_down`: the actor's node has
 * left or is unreachable. An unreachable node may reconnect with the actor still running, and the
 * actor then gets its names back.
 */
export type DownReason = EndReason | 'no_actor' | 'node_down';

export interface Down<TRef = Ref> {
  /** The reference that was passed to `monitor`. */
  readonly ref: TRef;
  readonly reason: DownReason;
  /** For the reason `error`: the name, message, code and cause of the error. */
  readonly error?: unknown;
  /** For the reason `normal`: the output of XState logic, if the output can be sent. */
  readonly output?: unknown;
}

/**
 * An actor has ended and is being restarted by its behavior. If the actor will not be restarted,
 * `Down` is reported instead.
 */
export interface Restarting {
  /** The reference that was passed to `monitor`. */
  readonly ref: Ref;
  /** The error of the actor. Undefined after a normal end. */
  readonly error?: unknown;
}

/** Never called during the call that creates the monitor. */
export interface MonitorHandler {
  /** Called at most once. `detail`: the error, or after a normal end the output. */
  down(reason: DownReason, detail?: unknown): void;
  /** Called for each restart. */
  restarting?(error?: unknown): void;
}

/** Reads an unknown reason, from a later release, as 'error', so that dependent code reacts. */
export function readDownReason(wire: unknown): DownReason {
  return wire === 'normal' || wire === 'stopped' || wire === 'no_actor' ? wire : 'error';
}
