/**
 * Remembers a source name for each child that was created with `spawn(logic)`, so that another node
 * can restore the child after a move. The child's `src` is not replaced by that name, because
 * programs find such children by comparing `src` with the logic.
 */
import type { AnyActorRef } from 'xstate';

const names = new WeakMap<AnyActorRef, string>();

export function nameSource(child: AnyActorRef, name: string): void {
  names.set(child, name);
}

/** Undefined for inline logic, which cannot move. */
export function sourceName(child: AnyActorRef): string | undefined {
  return typeof child.src === 'string' ? child.src : names.get(child);
}
