/** The caller's side of `reopen`. It fetches the plan, checks it, and has the owner apply it. */

import type { AskOptions } from '../actors/association/association.ts';
import type { OptionRules } from '../errors/option-rules.ts';
import { preview } from '../errors.ts';
import { isPlain } from '../fields.ts';
import { checkOptions, checkPlaceholders } from './command-options.ts';
import type { ReopenAnswer } from './entity/commands/reopen.ts';
import type { ReopenPlan } from './entity/commands/reopen-plan.ts';
import { checkBy, checkKey } from './entity/kind/checked-strings.ts';
import { isName } from './entity/requests/reopen-request.ts';
import { ReopenError } from './reopen-error.ts';
import type { RepairChanges } from './repair.ts';
import type { Router } from './routing/router.ts';

/**
 * `timeoutMs` and `signal` apply separately to the two requests that `reopen` sends to the entity's
 * node: one computes the plan, and the other applies it.
 */
export interface ReopenOptions extends AskOptions {
  /** The path of the final state in which the entity must be, such as `declined`. */
  readonly from: string;
  /**
   * The path of the new state, such as `paying.charging`, or one path for each parallel region. For
   * a sequence, it is the name of a part.
   */
  readonly to: string | readonly string[];
  /** The names of the plan's `risks`. The call fails unless the list contains all of them. */
  readonly accept?: readonly string[] | undefined;
  /**
   * Fields to merge into the context. The context of a sequence has the fields `input` and
   * `results`.
   */
  readonly changes?: RepairChanges | undefined;
  /**
   * An idempotency key. For 90 days, whatever `onceForMs` says, another call with the same value
   * does nothing, even if the entity has finished again. To reopen an entity a second time, pass
   * another value. Default: `reopen`.
   */
  readonly once?: string | undefined;
  /**
   * Receives the plan once all its risks are accepted. The entity is reopened only if it returns
   * true, so `() => false` makes a dry run. Default: apply.
   */
  readonly confirm?: ((plan: ReopenPlan) => boolean | Promise<boolean>) | undefined;
  /** Who reopens the entity, as recorded in the history. */
  readonly by?: string | undefined;
}

export interface ReopenResult {
  /** False if `confirm` has declined, or if the entity was already reopened with this `once`. */
  readonly applied: boolean;
  /** Null if the entity was already reopened with this `once`. */
  readonly plan: ReopenPlan | null;
}

const areNames = (value: unknown): value is string[] => Array.isArray(value) && value.every(isName);

const RULES: OptionRules = {
  from: [isName, 'the final state of the entity', 'required'],
  to: [
    (to) => isName(to) || (areNames(to) && to.length > 0),
    'a state, or a list of states',
    'required',
  ],
  accept: [areNames, 'a list of names'],
  changes: [isPlain, 'an object with the fields to set'],
  once: [isName, 'a string that is not empty'],
  confirm: [(value) => typeof value === 'function', 'a function'],
};

/** @throws ReopenError, EntityError, InvalidEntityOptionError */
export async function reopen(
  router: Router,
  kind: string,
  key: string,
  options: ReopenOptions,
): Promise<ReopenResult> {
  const entity = `${kind}/${checkKey(key)}`;
  checkOptions('reopen', options, RULES);
  const { from, to, changes = {}, accept = [], once = 'reopen', confirm, by, ...limits } = options;
  checkPlaceholders('reopen', changes);
  const send = async (stamp: string | null) => {
    const reopening = { from, to: [to].flat(), changes, once, stamp };
    const command = { type: 'reopen', by: checkBy(by), reopening } as const;
    const answer = (await router.manage(kind, key, command, limits)) as ReopenAnswer;
    if (typeof answer === 'boolean' || 'stamp' in answer) return answer;
    throw new ReopenError(entity, answer.reason, answer.text);
  };
  const plan = await send(null);
  if (typeof plan === 'boolean') return { applied: false, plan: null };
  const open = plan.risks.map(({ name }) => name).filter((name) => !accept.includes(name));
  if (open.length > 0) {
    const names = open.map((name) => preview(name)).join(', ');
    throw new ReopenError(entity, 'undecided', `these risks are not accepted: ${names}`, plan);
  }
  if (confirm && (await confirm(plan)) !== true) return { applied: false, plan };
  const applied = (await send(plan.stamp)) === true;
  return { applied, plan: applied ? plan : null };
}
