/** Keeps a machine with many children from blocking the event loop, or reports that it may. */
import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { STOP_EVENT } from '../../../xstate/logic.ts';
import type { ActionNames } from './action-names.ts';
import type { EffectHost } from './effects.ts';

/**
 * XState copies all children for each one that it starts, so starting this many in one transition
 * takes about half a second, and three times as many take longer than a lease.
 */
const MAX_QUIET_CHILDREN = 1_000;

const STOPPED_TOGETHER = 16;

/**
 * Stops a machine, and its children in small groups. XState copies all `children` for each one that
 * it stops, so unloading a parent in one transition would take quadratic time.
 */
export function stopInGroups(
  machine: AnyStateMachine,
  snapshot: AnyMachineSnapshot,
  scope: AnyActorScope,
): AnyMachineSnapshot {
  const all = Object.entries(snapshot.children);
  for (let from = 0; ; from += STOPPED_TOGETHER) {
    const children = Object.fromEntries(all.slice(from, from + STOPPED_TOGETHER));
    const stopped = machine.transition({ ...snapshot, children }, { type: STOP_EVENT }, scope);
    if (from + STOPPED_TOGETHER >= all.length) return stopped;
  }
}

/** Finished children count too, because they stay in the record until `stopChild` removes them. */
export function warnOfManyChildren(
  name: string,
  { children }: AnyMachineSnapshot,
  names: ActionNames,
  host: EffectHost,
): void {
  if (Object.keys(children ?? {}).length <= MAX_QUIET_CHILDREN) return;
  names.warnOnce(
    host,
    `'${name}' has more than ${MAX_QUIET_CHILDREN} children at once. Each event rewrites all of them, and starting or stopping them together can block the node until it loses its lease`,
    'Start a few at a time, and remove each finished one with stopChild, as in the fan-out recipe (docs/recipes/fan-out.md).',
  );
}
