/**
 * Warnings about mistakes in jobs that can be detected only at run time, from a job's data. A node
 * reports each mistake once for each kind.
 */
import type { AnyActorLogic } from 'xstate';
import { NotDurableError } from '../../errors/machines.ts';
import { fieldsOf } from '../../fields.ts';
import { partsOf } from '../sequence/parts.ts';
import type { EffectHost } from './logic/effects.ts';

/**
 * A transition that starts more entities than this causes a warning. All its creations go into one
 * write, and 200,000 of them block a node for over 30 seconds.
 */
const MAX_QUIET_STARTS = 10_000;

/**
 * Warns if a part of a sequence has the same name as a field of the job's input, because the part's
 * result then hides that field. The compiler catches this, except in plain JavaScript or if the
 * input has undeclared fields.
 */
export function warnOfHiddenInput(host: EffectHost, logic: AnyActorLogic, input: unknown): void {
  for (const { name } of partsOf(logic) ?? []) {
    if (!Object.hasOwn(fieldsOf(input), name)) continue;
    if (!host.attempts.isFirstWarning({ entity: host.id, step: name }, 'hidden')) continue;
    const what = `The result of the part '${name}' hides the field '${name}' of the input from later parts`;
    host.warn(new NotDurableError(what, 'Rename the part or the field.'));
  }
}

export function warnOfManyStarts(host: EffectHost, kind: string, count: number): void {
  if (count <= MAX_QUIET_STARTS) return;
  if (!host.attempts.isFirstWarning({ entity: host.id, step: kind }, 'starts')) return;
  const what = `One transition starts ${count.toLocaleString('en')} entities of '${kind}', which blocks the node`;
  const remedy =
    'Start one entity for each batch of about 1,000 items, and let it start the entities for those items.';
  host.warn(new NotDurableError(what, remedy));
}
