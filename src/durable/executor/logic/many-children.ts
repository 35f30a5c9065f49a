/** Keeps a machine with many children from blocking the event loop, or reports that it may. */
import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { STOP_EVENT } from '../../../xstate/logic.ts';
import type { ActionNames } from './action-names.ts';
import type { EffectHost } from './effects.ts';

/**
 * A machine with more children than this causes a warning. XState copies the list of children for
 * each child that it starts. So starting this many in one transition takes about half a second, and
 * three times as many block the node for longer than its lease lasts.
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

/**
 * Warns if the machine has too many children. Finished children count too, because they stay in the
 * record until `stopChild` removes them.
 */
export function warnOfManyChildren(
  name: string,
  { children }: AnyMachineSnapshot,
  names: ActionNames,
  host: EffectHost,
): void {
  const all = Object.values<AnyActorRef | undefined>(children ?? {});
  if (all.length <= MAX_QUIET_CHILDREN) return;
  const running = all.filter((child) => child?.getSnapshot().status === 'active').length;
  if (running > MAX_QUIET_CHILDREN) {
    names.warnOnce(
      host,
      `'${name}' runs more than ${MAX_QUIET_CHILDREN} children at once. Each write stores all of them, and starting or stopping them together can block the node until it loses its lease`,
      'Start a few at a time, as in the fan-out recipe (docs/recipes/fan-out.md).',
    );
  } else {
    names.warnOnce(
      host,
      `'${name}' keeps more than ${MAX_QUIET_CHILDREN} children, including finished ones. Each write stores all of them`,
      'Remove each finished child with stopChild, as in the fan-out recipe (docs/recipes/fan-out.md).',
    );
  }
}
