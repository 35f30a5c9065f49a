/** The guard `hasNoAttempt`, for entities and for plain XState. */
import type { AnyActorRef, AnyMachineSnapshot } from 'xstate';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { snapshotGuard } from '../../xstate/logic.ts';

/**
 * The property under which the guard carries the id of its step. It is a registered symbol, because
 * the user's machine may import a second copy of this package.
 */
const STEP_ID = Symbol.for('chartmesh.hasNoAttempt');

/**
 * The steps in plain XState that this process has created, and not yet attempted. A step that was
 * restored from a persisted snapshot is never among them, since its original may have run.
 */
export const unattempted = new WeakSet<object>();

/**
 * A property of a step's actor in an entity. It is true from when the first attempt is counted
 * until the entity's next record is encoded. The step's function is called only after that record
 * is stored, so during this time an event can still prevent the call.
 */
export const IS_UNWRITTEN = Symbol.for('chartmesh.isUnwritten');

/**
 * A guard that passes while the step with this `id` has never been attempted. That is the case
 * while the step waits for its first permit, and when the machine handles an event that the
 * previous state had deferred. If a state both defers an event and has an enabled transition for
 * it, the transition is taken. So in a state that defers `cancel`, a `cancel` transition with this
 * guard stops the step if it has not begun. Otherwise the event waits until the step has ended.
 *
 * `id` is that of an `invoke` or a `spawnChild` of the same machine. The guard does not pass during
 * a backoff, for a step that was started as a `fromPromise` before a deploy, or if no step with
 * this id is active. `check` warns of an id that it cannot find.
 *
 * @example
 * ```ts
 * import { hasNoAttempt, step } from 'chartmesh/machine';
 * import { setup } from 'xstate';
 *
 * const send = step(async () => console.log('sent'), { concurrency: 1 });
 *
 * export const mail = setup({ actors: { send } }).createMachine({
 *   initial: 'sending',
 *   states: {
 *     sending: {
 *       invoke: { id: 'send', src: 'send', onDone: 'sent' },
 *       on: { cancel: { guard: hasNoAttempt('send'), target: 'cancelled' } },
 *       meta: { defer: ['cancel'] },
 *     },
 *     sent: { type: 'final' },
 *     cancelled: { type: 'final' },
 *   },
 * });
 * ```
 *
 * @throws InvalidArgumentError
 */
export function hasNoAttempt(id: string): () => boolean {
  if (typeof id !== 'string' || id === '') {
    throw new InvalidArgumentError(`hasNoAttempt takes the id of a step, got ${preview(id)}`, 'id');
  }
  const guard = snapshotGuard('hasNoAttempt', ({ children }) =>
    isUnattempted(Object.hasOwn(children, id) ? children[id] : undefined),
  );
  return Object.assign(guard, { [STEP_ID]: id });
}

/** The id that was passed to `hasNoAttempt`; undefined for any other guard. */
export function guardedStepOf(guard: unknown): string | undefined {
  return typeof guard === 'function' ? Reflect.get(guard, STEP_ID) : undefined;
}

/**
 * Adds stand-ins for the stored steps to a snapshot from `resolveState`, which has no children, so
 * that `hasNoAttempt` can be evaluated on it.
 */
export function withSteps(
  snapshot: AnyMachineSnapshot,
  steps: readonly { readonly id: string; readonly attempt: number }[],
): AnyMachineSnapshot {
  const children = steps.map((step) => [
    step.id,
    { getSnapshot: () => ({ status: 'active', step }) },
  ]);
  return Object.assign(snapshot, { children: Object.fromEntries(children) });
}

export function isUnattempted(actor: AnyActorRef | undefined): boolean {
  const { status, step } = fieldsOf(actor?.getSnapshot());
  if (actor === undefined || status !== 'active') return false;
  if (step === undefined) return unattempted.has(actor);
  const { attempt, wasPromise } = fieldsOf(step);
  return !wasPromise && (attempt === 0 || Reflect.get(actor, IS_UNWRITTEN) === true);
}
