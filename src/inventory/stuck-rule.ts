/** The rules for when an instance counts as stuck in a state. */
import type { AnyStateNode } from 'xstate';
import { fieldsOf } from '../fields.ts';

/**
 * An instance is stuck after this multiple of the usual time in its state, plus `STUCK_MS` of slack
 * for states that are usually brief.
 */
const STUCK_FACTOR = 4;
const STUCK_MS = 10_000;

/** The time after which an instance is stuck. A declared limit overrides the learned one. */
export function stuckAfterMs(usualMs: number | null, declaredMs: number | null = null): number {
  if (declaredMs !== null) return declaredMs;
  return usualMs === null ? Number.POSITIVE_INFINITY : STUCK_FACTOR * usualMs + STUCK_MS;
}

/** What the machine's definition says about how long an instance may be in a state. */
export interface StuckRule {
  /** `meta.stuckAfterMs` of the state, or null. */
  readonly declaredMs: number | null;
  /**
   * The state or a descendant invokes an actor. An `after` is then a timeout, not a planned wait.
   */
  readonly isWorking: boolean;
  /**
   * The state invokes nothing, and an `after` on it, a descendant or an ancestor ends the visit.
   */
  readonly isTimed: boolean;
}

export function stuckRuleOf(node: AnyStateNode): StuckRule {
  const declared = fieldsOf(node.meta).stuckAfterMs;
  const inner = withInner(node);
  const isWorking = inner.some(({ invoke }) => invoke.length > 0);
  const hasAfter = [...inner, ...outerOf(node)].some(({ after }) => after.length > 0);
  return {
    declaredMs: isStuckAfterMs(declared) ? declared : null,
    isWorking,
    isTimed: hasAfter && !isWorking,
  };
}

/** Validates `meta.stuckAfterMs`. `Infinity` declares that an instance is never stuck. */
export function isStuckAfterMs(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

export function withInner(node: AnyStateNode): readonly AnyStateNode[] {
  return [node, ...Object.values<AnyStateNode>(node.states).flatMap(withInner)];
}

function outerOf({ parent }: AnyStateNode): readonly AnyStateNode[] {
  return parent ? [parent, ...outerOf(parent)] : [];
}
