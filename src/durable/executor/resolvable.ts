/** Finds the invocation that an operator names in a call of `resolve`. */
import type { AnyActorRef } from 'xstate';
import { preview } from '../../errors.ts';
import type { ActorTree } from './actor-tree.ts';
import { isAsking } from './logic/ask-logic.ts';
import { isInvokedPromise, isUnstartedPromise } from './logic/invoked-logic.ts';
import { latestAttempts } from './logic/step-attempt.ts';

/** The number of paths that an error lists. An entity may have hundreds of invocations. */
const MAX_LISTED = 10;

export interface StepChoice {
  /** The invocation's path, or its name in `setup`. */
  readonly step: string;
  /** The key that the invocation must have, so that a later call of the same step is left alone. */
  readonly idempotencyKey?: string | undefined;
  /**
   * The idempotency key of the step that the stored record has at the path `step`. It finds the
   * step even if a deploy has renamed it.
   */
  readonly storedKey?: string | undefined;
}

/**
 * Returns the invocation with this path, or else the only one with this name in `setup`. Returns an
 * error if there is none, or if its code is running and so may still produce another result.
 */
export function resolvableIn(tree: ActorTree, choice: StepChoice): AnyActorRef | Error {
  const { step: name, idempotencyKey, storedKey } = choice;
  const all = tree.running(
    (actor) => isAsking(actor) || 'step' in actor.getSnapshot() || isInvokedPromise(actor),
  );
  const steps = all.map((actor) => ({ id: tree.pathOf(actor)?.join('/'), name: actor.src, actor }));
  const stored = steps.filter(({ actor }) => storedKey && actor.getSnapshot().key === storedKey);
  const found = (stored.length === 1 && stored[0]) || stepNamed(name, steps);
  if (found instanceof Error) return found;
  const only = found.actor;
  const { key } = only.getSnapshot();
  if (idempotencyKey !== undefined && key !== idempotencyKey) {
    return otherKeyError(name, key, idempotencyKey);
  }
  if (!isRunning(only)) return only;
  return new Error(`an attempt of ${preview(name)} is running: wait until it has ended`);
}

/** The step with this path, or else the only one with this name. An error lists the choices. */
export function stepNamed<
  TStep extends { readonly id?: string | undefined; readonly name: unknown },
>(name: string, all: readonly TStep[]): TStep | Error {
  const listOf = (steps: readonly TStep[]) =>
    steps
      .slice(0, MAX_LISTED)
      .map((each) => preview(each.id ?? each.name))
      .join(', ');
  const atPath = all.filter(({ id }) => id === name);
  const found = atPath.length > 0 ? atPath : all.filter((each) => each.name === name);
  const [only] = found;
  if (only === undefined) {
    const others = all.length > 0 ? `it waits for ${listOf(all)}` : 'it waits for no step';
    return new Error(`the entity has no step ${preview(name)}: ${others}`);
  }
  if (found.length === 1) return only;
  const count = `${found.length} steps are named ${preview(name)}`;
  return new Error(`${count}: pass the path of one, such as ${listOf(found)}`);
}

/** Builds the error for a step whose idempotency key is missing, or not the expected one. */
function otherKeyError(step: string, key: string | undefined, expected: string): Error {
  const has =
    key === undefined ? 'no idempotency key' : `the idempotency key ${JSON.stringify(key)}`;
  const advice = 'that call may have ended, so look at the entity again';
  return new Error(`${preview(step)} has ${has}, and not ${JSON.stringify(expected)}: ${advice}`);
}

/** A restored step may have the status `running`, although its attempt ended with its process. */
function isRunning(actor: AnyActorRef): boolean {
  if (!isInvokedPromise(actor)) return false;
  return 'step' in actor.getSnapshot() ? latestAttempts.has(actor) : !isUnstartedPromise(actor);
}
