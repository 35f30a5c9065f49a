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
  /**
   * At most `count` attempts start within any window of `perMs`. Default: no limit.
   *
   * The rate is measured by the clock of the store. It holds through crashes and outages, because
   * no attempt starts without the store. It allows up to 50 ms for a request to reach the provider.
   * A backlog drains a few percent slower than the rate, and more so on a busy machine.
   */
  readonly rate?: { readonly count: number; readonly perMs: number } | undefined;
  /** The most attempts of one `group` that run at once. Default: no limit. */
  readonly perGroup?: number | undefined;
  /**
   * How long the permits of a node stay reserved after it has crashed or lost its connection to the
   * store. Other nodes may use them afterwards. It is at least 3,000. Under faults, `concurrency`
   * holds only for calls that are shorter than this. Default: 6 seconds.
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
 * While nodes disagree about its settings, as during a deploy, the strictest ones apply. On each
 * node the steps of a group run oldest first, even after a restart, and a retry goes to the end of
 * the queue. Attempts that get their permits at the same moment may start in any order.
 *
 * A permit is released when the step's function settles, even if the attempt was aborted earlier.
 * The node reports `STEP_FAILED_UNSETTLED` if an attempt holds its permit for a minute beyond its
 * timeout while others wait.
 *
 * All nodes write one row for each limit. A node that is further from the store gets a smaller
 * share of scarce permits, and the others pause briefly for its writes.
 *
 * An entity with queued steps sleeps, and only its position in the queue stays in memory. It stays
 * awake if it has more than eight of them, or if its kind sets `maxAwake`. After a takeover, the
 * new owner reads each such entity once, oldest first. Until then, its steps are not in the queue
 * and its delays are late.
 *
 * In plain XState, a limit uses the actor's clock, and steps share it only if they use the same
 * object.
 *
 * @example
 * ```ts
 * import { limit, step } from 'chartmesh/machine';
 *
 * const provider = limit('mail', { concurrency: 10, rate: { count: 50, perMs: 1_000 } });
 *
 * export const send = step<void, { tenant: string }>(async ({ input }) => console.log(input), {
 *   limit: provider,
 *   group: ({ input }) => input.tenant,
 * });
 * ```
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
