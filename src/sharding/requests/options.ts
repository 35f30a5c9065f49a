/** Validates options, and guards the callbacks among them. Each error names its option. */
import { isSignal } from '../../actors/association/deadlines.ts';
import { InvalidShardingOptionError } from '../../errors/sharding.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { FIXED } from '../../limits.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { runContained } from '../../system/no-context.ts';
import { warnProcess } from '../../system/output.ts';

/** `functions` are the options that must be functions. @throws InvalidShardingOptionError */
export function checkOptionNames(
  options: object,
  known: readonly string[],
  functions: readonly string[] = [],
): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw new InvalidShardingOptionError('the options must be an object', options);
  }
  const names: string[] = [];
  // Include inherited names, to catch an `AbortSignal` that was passed in place of the options.
  for (const name in options) names.push(name);
  const problem = unknownName(names, known);
  if (problem !== null) throw new InvalidShardingOptionError(problem);
  for (const name of functions) {
    const value: unknown = Reflect.get(options, name);
    if (value === undefined || typeof value === 'function') continue;
    throw new InvalidShardingOptionError(`${name} must be a function`, value);
  }
}

/** @throws InvalidShardingOptionError */
export function checkSignal(signal: AbortSignal | null | undefined): void {
  if (signal === undefined || signal === null || isSignal(signal)) return;
  throw new InvalidShardingOptionError('signal must be an AbortSignal', signal);
}

/** Reads an integer option from 1 to `max`. `Infinity` is valid if `max` is `Infinity`. */
export function limitOption<K extends string>(
  options: { readonly [P in K]?: number | undefined },
  name: K,
  defaults: { readonly [P in K]: number },
  max = Number.POSITIVE_INFINITY,
): number {
  const value = options[name] ?? defaults[name];
  if ((Number.isInteger(value) || value === max) && value >= 1 && value <= max) return value;
  const bound = max === Number.POSITIVE_INFINITY ? '' : `, ${max} at most`;
  const rule = `${name} must be a whole number of 1 or more${bound}`;
  throw new InvalidShardingOptionError(rule, value);
}

/** Reads a duration in milliseconds, capped at the longest delay of a Node.js timer. */
export function timeOption<K extends string>(
  options: { readonly [P in K]?: number | undefined },
  name: K,
  defaults: { readonly [P in K]: number },
  min = Number.MIN_VALUE,
): number {
  const value = options[name] ?? defaults[name];
  if (typeof value === 'number' && value >= min) return Math.min(value, FIXED.maxTimerMs);
  const rule = min === 0 ? '0 or more' : 'more than 0';
  throw new InvalidShardingOptionError(`${name} must be ${rule} ms`, value);
}

/** Wraps a callback of the user. An error in the callback becomes a process warning. */
export function safeListener<T>(what: string, listener: (value: T) => void): (value: T) => void {
  return (value) => {
    try {
      runContained(() => listener(value));
    } catch (error) {
      const code = 'CHARTMESH_OBSERVER_FAILED';
      warnProcess(`${what} callback threw: ${errorLine(error)}`, code);
    }
  };
}
