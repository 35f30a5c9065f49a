/** Checks an object of options against a table of rules. */
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { unknownName } from './unknown-name.ts';

export type Rule = readonly [isValid: (value: unknown) => boolean, expected: string];

export type OptionRules = Readonly<Record<string, Rule | readonly [...Rule, need: 'required']>>;

export const A_FUNCTION: Rule = [(value) => typeof value === 'function', 'a function'];
export const A_STRING: Rule = [(value) => typeof value === 'string', 'a string'];
export const A_BOOLEAN: Rule = [(value) => typeof value === 'boolean', 'true or false'];

export function withMethods(names: readonly string[], expected: string): Rule {
  return [(value) => names.every((name) => typeof fieldsOf(value)[name] === 'function'), expected];
}

export function required([isValid, expected]: Rule): OptionRules[string] {
  return [isValid, expected, 'required'];
}

/**
 * Describes the first unknown or invalid option, or returns null. `unchecked` may have any value.
 */
export function optionProblem(
  options: unknown,
  rules: OptionRules,
  unchecked: readonly string[] = [],
): string | null {
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    return `the options must be an object, got ${preview(options)}`;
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
