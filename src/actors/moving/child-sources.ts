/**
 * The names under which children of `spawn(logic)` move. Their `src` stays the logic, because
 * programs find such children by comparing it.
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
