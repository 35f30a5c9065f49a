/** `limit`: the definition of a concurrency and rate limit that all nodes share. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { PERMITS } from '../../limits/steps.ts';
import { FIXED } from '../../limits.ts';

export interface LimitOptions {
  /** The most attempts that run at once. Default: no limit. */
  readonly concurrency?: number | undefined;
  /** At most `count` attempts start within any window of `perMs`. Default: no limit. */
  readonly rate?: { readonly count: number; readonly perMs: number } | undefined;
  /** The most attempts of one `group` that run at once. Default: no limit. */
  readonly perGroup?: number | undefined;
  /**
   * How long the permits of a node stay reserved after it has crashed or lost its connection to the
   * store. Other nodes may use them afterwards. Default: 6 seconds.
   */
  readonly graceMs?: number | undefined;
}

/**
 * Marks the objects that `limit()` returns. It is a registered symbol, because a machine may import
 * a second copy of this package.
 */
const IS_LIMIT = Symbol.for('chartmesh.limit');

/** The result of `limit()`, for the option `limit` of a step. */
export interface Limit extends LimitOptions {
  readonly name: string;
  readonly graceMs: number;
}

const NAME = /^[\w.:/-]{1,100}$/;

/**
 * Defines a limit for the whole cluster. All steps that have a limit of this name share it, on all
 * nodes that use the same store. In plain XState, the limit applies only within the process.
 *
 * @throws InvalidArgumentError
 */
export function limit(name: string, options: LimitOptions): Limit {
  if (typeof name !== 'string' || !NAME.test(name)) {
    const rule = 'has 1 to 100 ASCII letters, digits and _.:/-';
    throw new InvalidArgumentError(`the name of a limit ${rule}, got ${preview(name)}`, 'name');
  }
  checkNames('the options of limit', options, ['concurrency', 'rate', 'perGroup', 'graceMs']);
  const { concurrency, rate, perGroup, graceMs = PERMITS.graceMs } = options;
  if (concurrency === undefined && rate === undefined && perGroup === undefined) {
    throw new InvalidArgumentError(`the limit '${name}' needs concurrency, rate or perGroup`);
  }
  if (concurrency !== undefined) checkWhole('concurrency', concurrency, 1);
  if (perGroup !== undefined) checkWhole('perGroup', perGroup, 1);
  checkWhole('graceMs', graceMs, PERMITS.minGraceMs, FIXED.maxTimerMs);
  if (rate !== undefined) {
    checkNames('the settings of rate', rate, ['count', 'perMs']);
    checkWhole('rate.count', rate.count, 1);
    checkWhole('rate.perMs', rate.perMs, 1, FIXED.maxTimerMs);
  }
  const rules = { name, concurrency, rate: rate && Object.freeze({ ...rate }), perGroup, graceMs };
  return Object.freeze(Object.defineProperty(rules, IS_LIMIT, { value: true }));
}

export function isLimit(value: unknown): value is Limit {
  return Reflect.get(fieldsOf(value), IS_LIMIT) === true;
}

function checkNames(subject: string, value: unknown, names: readonly string[]): void {
  if (typeof value !== 'object' || value === null) {
    throw new InvalidArgumentError(`${subject} are an object, got ${preview(value)}`);
  }
  const unknown = unknownName(Object.keys(value), names);
  if (unknown !== null) throw new InvalidArgumentError(`${subject} have an ${unknown}`);
}

function checkWhole(name: string, value: number, min: number, max = Number.MAX_SAFE_INTEGER): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `from ${min}` : `from ${min} to ${max}`;
  const reason = `${name} must be a number ${range}, without a fraction, got ${preview(value)}`;
  throw new InvalidArgumentError(reason, name);
}
