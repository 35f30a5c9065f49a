/** Checks the arguments of `repair` and `reopen`. Each check throws `InvalidEntityOptionError`. */
import { Walk } from '../codec/walk.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { type OptionRules, optionProblem } from '../errors/option-rules.ts';
import { preview } from '../errors.ts';
import { isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';
import { HIDDEN } from '../redaction/redaction.ts';

export function invalidOption(call: string, name: string, expected: string, value: unknown): Error {
  return new InvalidEntityOptionError(
    `${call}(): ${name} must be ${expected}, got ${preview(value)}`,
  );
}

export function checkOptions(call: string, options: unknown, rules: OptionRules): void {
  if (!isPlain(options)) throw invalidOption(call, 'the options', 'an object', options);
  const problem = optionProblem(options, rules, ['by', 'timeoutMs', 'signal']);
  if (problem !== null) throw new InvalidEntityOptionError(`${call}(): ${problem}`);
}

export function checkPlaceholders(call: string, value: unknown): void {
  if (!hasPlaceholder(value)) return;
  const message = `${HIDDEN} is the placeholder for a hidden value, and would overwrite the real value`;
  throw new InvalidEntityOptionError(
    `${call}(): ${message}. \`snapshot()\` returns the real values`,
  );
}

/**
 * Whether any string in the value contains `[hidden]`. Redacted output, such as a repair plan,
 * shows that placeholder in place of a secret. Storing it would overwrite the real value.
 */
export function hasPlaceholder(value: unknown): boolean {
  let isFound = false;
  const walk = new Walk({
    maxDepth: FIXED.maxDecodeDepth,
    maxValues: Number.POSITIVE_INFINITY,
    cut: () => null,
  });
  const visit = (part: unknown): unknown => {
    isFound ||= typeof part === 'string' && part.includes(HIDDEN);
    return isPlain(part) || Array.isArray(part) ? walk.into(part, visit) : null;
  };
  visit(value);
  return isFound;
}

/**
 * A private option of `retry` for a debounced key, with the value `{ job }`. The call then only
 * checks whether the key would run the input of that job again.
 */
export const DRY_RERUN = Symbol('dryRerun');
