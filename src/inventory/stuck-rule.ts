/** An instance counts as stuck only in a state that declares `meta.stuckAfterMs`. */
import type { AnyStateNode } from 'xstate';
import { fieldsOf } from '../fields.ts';

export function declaredMsOf(node: AnyStateNode): number | null {
  const declared = fieldsOf(node.meta).stuckAfterMs;
  return isStuckAfterMs(declared) ? declared : null;
}

/** Validates `meta.stuckAfterMs`. `Infinity` declares that an instance is never stuck. */
export function isStuckAfterMs(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

export function withInner(node: AnyStateNode): readonly AnyStateNode[] {
  return [node, ...Object.values<AnyStateNode>(node.states).flatMap(withInner)];
}
