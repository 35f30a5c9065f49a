/** A misspelt field in CHANGES would use up the one reopening, so each new field is a risk. */
import type { ReopenPlan } from '../../durable/entity/commands/reopen-plan.ts';
import type { ReopenOptions, ReopenResult } from '../../durable/reopen.ts';
import { ReopenError } from '../../durable/reopen-error.ts';
import { preview } from '../../errors.ts';
import { isPlain } from '../../fields.ts';
import type { Handle } from '../../operations/handles.ts';
import { entityIn } from '../call/targets.ts';

const TEXT = 'the context has no such field, so check its spelling';

/** Like `handle.reopen`, with the further risks `new:PATH`. @throws ReopenError */
export async function reopenCheckingFields(
  handle: Handle,
  id: string,
  options: ReopenOptions,
): Promise<ReopenResult> {
  const { changes, accept = [], confirm = () => true } = options;
  const accepted = (plan: ReopenPlan) => {
    const whole = withNewFields(plan, changes);
    const open = whole.risks.filter(({ name }) => !accept.includes(name));
    if (open.length === 0) return whole;
    const names = open.map(({ name }) => preview(name)).join(', ');
    throw new ReopenError(id, 'undecided', `these risks are not accepted: ${names}`, whole);
  };
  try {
    const checked = { ...options, confirm: (plan: ReopenPlan) => confirm(accepted(plan)) };
    const { applied, plan } = await handle.reopen(entityIn(id).key, checked);
    return { applied, plan: plan && withNewFields(plan, changes) };
  } catch (error) {
    // One refusal names all open risks, so that a second call can accept them.
    if (error instanceof ReopenError && error.plan) accepted(error.plan);
    throw error;
  }
}

function withNewFields(plan: ReopenPlan, changes: unknown): ReopenPlan {
  // The differences also have the fields that an `always` transition assigns.
  const given = pathsIn(changes, 'context');
  const added = plan.differences
    .filter(({ path, from }) => from === undefined && given.includes(path))
    .map(({ path }) => ({ name: `new:${path}`, text: TEXT }))
    .filter(({ name }) => !plan.risks.some((risk) => risk.name === name));
  return { ...plan, risks: [...plan.risks, ...added] };
}

function pathsIn(value: unknown, path: string): readonly string[] {
  const fields = isPlain(value) ? Object.entries(value) : [];
  return [path, ...fields.flatMap(([name, part]) => pathsIn(part, `${path}.${name}`))];
}
