/** Applies a step's option `limit` to an input, if that option is a function. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { cut, preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { PERMITS } from '../../limits/steps.ts';
import type { AttemptRules, StepRules } from './attempts.ts';
import { type AnyLimit, isLimit } from './limit.ts';

/** The error of a step is stored, so it quotes only the beginning of a long message. */
const MAX_MESSAGE_LENGTH = 1_000;

/**
 * Returns the rules for an attempt with this input, calling the option `limit` if it is a function.
 * The chosen limit is not stored, so the function is called again for each attempt, and for each
 * queued step after a restart. `name` is the name of the step.
 *
 * @throws InvalidArgumentError with the path `limit`
 */
export function rulesFor(rules: StepRules, input: unknown, name?: string): AttemptRules {
  if (hasFixedLimit(rules)) return rules;
  const subject = `the limit function of ${name === undefined ? 'a step' : `the step ${name}`}`;
  const limit = choose(rules, input, subject);
  if (!isLimit(limit)) {
    const reason = `${subject} must return a limit(), got ${preview(limit)}`;
    throw new InvalidArgumentError(reason, 'limit');
  }
  checkGroup(limit, rules.group, 'limit');
  return { ...rules, limit, isChosen: true };
}

function hasFixedLimit(rules: StepRules): rules is AttemptRules {
  return typeof rules.limit !== 'function';
}

function choose({ limit }: StepRules, input: unknown, subject: string): unknown {
  try {
    return typeof limit === 'function' ? limit({ input }) : limit;
  } catch (cause) {
    // `thrownText` needs `node:util`, and this module also runs in browsers.
    const { message } = fieldsOf(cause);
    const text = typeof message === 'string' ? cut(message, MAX_MESSAGE_LENGTH) : preview(cause);
    const reason = `${subject} has thrown: ${text}`;
    throw Object.assign(new InvalidArgumentError(reason, 'limit'), { cause });
  }
}

/** @throws InvalidArgumentError if the limit counts groups, and the step has no option `group` */
export function checkGroup(limit: AnyLimit, group: unknown, path = 'group'): void {
  for (const name of ['perGroup', 'groupRate'] as const) {
    if (limit[name] === undefined || group !== undefined) continue;
    const reason = `the limit '${limit.name}' has ${name}, so the step needs a group`;
    throw new InvalidArgumentError(reason, path);
  }
}

/**
 * For each step, the limits that its function `limit` has returned, keyed by name, with the most
 * recently used one last.
 */
const plainLimits = new WeakMap<StepRules, Map<string, AnyLimit>>();

/**
 * Like `rulesFor`, for plain XState, where a limit is identified by its object. A function that
 * calls `limit()` each time would limit nothing, so the first object of each name is reused.
 */
export function plainRulesFor(rules: StepRules, input: unknown): AttemptRules {
  const chosen = rulesFor(rules, input);
  if (!chosen.isChosen || chosen.limit === undefined) return chosen;
  const known = plainLimits.get(rules) ?? new Map<string, AnyLimit>();
  const limit = known.get(chosen.limit.name) ?? chosen.limit;
  known.delete(limit.name);
  plainLimits.set(rules, known.set(limit.name, limit));
  const [oldest = ''] = known.keys();
  if (known.size > PERMITS.maxPlainLimits) known.delete(oldest);
  return { ...chosen, limit };
}
