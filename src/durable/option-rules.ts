/** Checks an object of options against a table, for kinds and for the commands of operators. */
import { unknownName } from '../errors/unknown-name.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';

export type Rule = readonly [isValid: (value: unknown) => boolean, expected: string];

export type OptionRules = Readonly<Record<string, Rule | readonly [...Rule, need: 'required']>>;

/**
 * Describes the first unknown or invalid option, or returns null. `unchecked` may have any value.
 */
export function optionProblem(
  options: object,
  rules: OptionRules,
  unchecked: readonly string[] = [],
): string | null {
  const unknown = unknownName(Object.keys(options), [...Object.keys(rules), ...unchecked]);
  if (unknown !== null) return unknown;
  for (const [name, [isValid, expected, need]] of Object.entries(rules)) {
    const value = fieldsOf(options)[name];
    if ((need || value !== undefined) && !isValid(value)) {
      return `${name} must be ${expected}, got ${preview(value)}`;
    }
  }
  return null;
}
