/** Restores XState's `matches` on snapshots that have arrived as plain data. */
import { matchesState, type StateValue } from 'xstate';
import { isPlain } from '../../fields.ts';

/** The fields of a `LogicSnapshot`. */
export const SNAPSHOT_FIELDS = ['status', 'value', 'context', 'output', 'error'] as const;

const STATUSES: readonly unknown[] = ['active', 'done', 'error', 'stopped'];

/**
 * Adds the method to the snapshot of an entity, if there is one. The method is not enumerable, so
 * the snapshot can still be compared, cloned and sent.
 */
export function withMatches<TSnapshot>(snapshot: TSnapshot): TSnapshot {
  if (!isPlain(snapshot) || Object.hasOwn(snapshot, 'matches')) return snapshot;
  const value = snapshot.value as StateValue | undefined;
  return Object.defineProperty(snapshot, 'matches', {
    value: (wanted: StateValue) => value !== undefined && matchesState(wanted, value),
    configurable: true,
    writable: true,
  });
}

/**
 * Like `withMatches`, for an actor's state, but only if that state is a snapshot of XState logic.
 * The state of a server is user data, and is left unchanged.
 */
export function withMatchesIfLogic(state: unknown): unknown {
  const isLogic =
    isPlain(state) &&
    STATUSES.includes(state.status) &&
    Object.keys(state).every((name) => SNAPSHOT_FIELDS.some((field) => field === name));
  return isLogic ? withMatches(state) : state;
}
