/** Evaluates the conditions of a scenario: its invariants, and the `when` of its actions. */
import { fieldsOf } from '../../../fields.ts';
import { formatError, serialize } from './format.ts';
import type { ScenarioFailure } from './scenario.ts';

export interface Verdict {
  readonly holds: boolean;
  /** The failed assertion, if the condition threw one. */
  readonly assertion?: unknown;
  /**
   * Set if the condition has a bug: it threw something other than a failed assertion, or did not
   * return a boolean.
   */
  readonly mistake?: ScenarioFailure;
}

/** `subject` and `name` identify the condition in a message, as in `The invariant "paid"`. */
export function evaluate(subject: string, name: string, condition: () => unknown): Verdict {
  let result: unknown;
  try {
    result = condition();
  } catch (cause) {
    if (fieldsOf(cause).name === 'AssertionError') return { holds: false, assertion: cause };
    const summary = `${subject} "${name}" threw: ${formatError(cause)}`;
    return { holds: false, mistake: { summary, cause } };
  }
  if (typeof result === 'boolean') return { holds: result };
  const summary = `${subject} "${name}" returned ${serialize(result)}, not a boolean. After assertions, return true`;
  return { holds: false, mistake: { summary } };
}
