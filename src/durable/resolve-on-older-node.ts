/**
 * Safety checks for a `resolve` that goes to a node of release 0.3.0. Such a node ignores the
 * option `idempotencyKey`, and repeats the other steps of a halted entity. So the caller first
 * checks both on a snapshot of the entity. Unlike the checks of a current node, this cannot rule
 * out that the entity changes between the snapshot and the `resolve`.
 */
import { EntityError } from '../errors/durable.ts';
import { OLDER_RELEASE } from '../errors/matched-texts.ts';
import { namedSteps } from '../errors/steps.ts';
import { fieldsOf } from '../fields.ts';
import type { StepResolution } from './entity/requests/admin-command.ts';
import { otherKeyError } from './executor/resolvable.ts';
import type { OpenWork } from './executor/shown-work.ts';

/** @throws EntityError if the older owner must not get the resolution */
export function checkForOlderNode(
  entity: string,
  snapshot: unknown,
  { step, idempotencyKey }: StepResolution,
): void {
  const { steps = [], questions = [] }: OpenWork = fieldsOf(snapshot);
  const all = [...steps, ...questions];
  const atPath = all.filter(({ id }) => id === step);
  const found = atPath.length > 0 ? atPath : all.filter(({ name }) => name === step);
  // The owner itself refuses a missing entity and an ambiguous name.
  if (snapshot === undefined || found.length > 1) return;
  const subject = `The call resolve() for ${entity}`;
  const key = steps.find((each) => each === found[0])?.key;
  // A node of 0.3.0 does not report the idempotency key of an `askEntity` or a `runEntity`, so that
  // key cannot be checked.
  const isQuestion = questions.some((each) => each === found[0]);
  if (idempotencyKey !== undefined && key !== idempotencyKey && !isQuestion) {
    const cause = otherKeyError(step, key, idempotencyKey);
    throw new EntityError(entity, 'unexpected', 'no', { cause, subject });
  }
  const others = steps
    .filter((each) => each !== found[0] && each.status === 'halted' && each.attempt > 0)
    .map(({ id }) => id);
  if (others.length === 0) return;
  const problem = `the entity's node would also repeat ${namedSteps(others)}, whose outcome is unknown. Upgrade that node first`;
  const cause = new Error(`${problem}: ${OLDER_RELEASE}`);
  throw new EntityError(entity, 'not_served', 'no', { cause, subject });
}
