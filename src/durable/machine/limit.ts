/** `limit`: the definition of a concurrency and rate limit that all nodes share. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { PERMITS } from '../../limits/steps.ts';
import { FIXED } from '../../limits.ts';

/** At most `count` attempts start within any window of `perMs` milliseconds. */
export interface Rate {
  readonly count: number;
  readonly perMs: number;
}

export interface LimitOptions<TRate extends Rate | readonly Rate[] = Rate> {
  /** The maximum number of attempts that run at once. Default: no limit. */
  readonly concurrency?: number | undefined;
  /**
   * At most `count` attempts start within any window of `perMs`. You can pass a list of up to five
   * windows, such as one for a second and one for a day, and all of them apply. Default: no limit.
   *
   * The rate is measured by the clock of the store. It is enforced even during crashes and outages,
   * because no attempt starts without the store. It includes a safety margin of up to 50 ms, for
   * the time that a request takes to reach the provider. A backlog drains a few percent slower than
   * the rate, and more so on a busy host.
   */
  readonly rate?: TRate | undefined;
  /**
   * The maximum number of attempts that run at once on one node, across all kinds that use the same
   * store. Each node applies its own value. Default: no limit.
   *
   * When a step has waited 250 ms on a node that is at this limit, a node with spare capacity takes
   * over the step's shard, and hands back an idle shard in exchange. So any entity of the kind may
   * change nodes between two steps or attempts. A shard does not move while one of its entities
   * runs a step, a promise, a callback or an observable. The parallel steps of an entity therefore
   * run on one node. A step that `perGroup` or `groupRate` holds back does not cause its shard to
   * move, and does not reduce the spare capacity of its node.
   *
   * While all nodes are at this limit, priorities and groups determine the order only within each
   * node's queue, and not across nodes.
   */
  readonly perNode?: number | undefined;
  /** The maximum number of attempts of one `group` that run at once. Default: no limit. */
  readonly perGroup?: number | undefined;
  /**
   * A rate for each `group`, with a window of at most 10 seconds. At most 256 groups start attempts
   * within one window. If there are more groups, they are served in rotation. Default: no limit.
   */
  readonly groupRate?: Rate | undefined;
  /**
   * If true, an attempt that fails with a `retryAfterMs` pauses the whole limit for that long, on
   * all nodes. Running attempts finish. `limits(cluster).resume` ends the pause. Default: false.
   *
   * The node logs each such pause. A pause of more than 15 minutes is logged as a warning, and
   * `doctor` reports it. A common cause is that `retryAfterMs` was set to a date instead of a
   * duration.
   */
  readonly pauseOnRetryAfter?: boolean | undefined;
  /**
   * How long the permits of a node stay reserved after it has crashed or lost its connection to the
   * store. Other nodes may use them afterwards. It is at least 3,000. After such a failure,
   * `concurrency` can be exceeded if a call runs for longer than this. Default: 6 seconds.
   */
  readonly graceMs?: number | undefined;
}

/**
 * Marks the objects that `limit()` returns. It is a registered symbol, because a machine may import
 * a second copy of this package.
 */
const IS_LIMIT = Symbol.for('chartmesh.limit');

/** The result of `limit()`, for the option `limit` of a step. */
export interface Limit<TRate extends Rate | readonly Rate[] = Rate> extends LimitOptions<TRate> {
  readonly name: string;
  readonly graceMs: number;
}

export type AnyLimit = Limit<Rate | readonly Rate[]>;

/** The wildcard that stands for all limits in a list of names. No limit can have this name. */
export const ALL_LIMITS = '*';

const OPTIONS = [
  'concurrency',
  'rate',
  'perNode',
  'perGroup',
  'groupRate',
  'pauseOnRetryAfter',
  'graceMs',
];
const NAME = /^[\w.:/-]{1,100}$/;

/**
 * Defines a limit on the concurrency or the rate of steps, for the whole cluster. All steps that
 * have a limit of this name share it, on all nodes that use the same store. In plain XState, the
 * limit applies only within the process.
 *
 * An attempt of a step needs a permit from the limit, and waits in a queue until it gets one. While
 * nodes disagree about the settings of a limit, for example during a deploy, the strictest ones
 * apply, except for `perNode`.
 *
 * See `docs/reference/limits.md` for the order of waiting steps, and how permits are released and
 * shared among nodes.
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
export function limit<TRate extends Rate | readonly Rate[] = Rate>(
  name: string,
  options: LimitOptions<TRate>,
): Limit<TRate>;
export function limit(name: string, options: LimitOptions<Rate | readonly Rate[]>): AnyLimit {
  if (!isLimitName(name)) {
    const rule = 'must consist of 1 to 100 ASCII letters, digits and _.:/-';
    throw new InvalidArgumentError(`the name of a limit ${rule}, got ${preview(name)}`, 'name');
  }
  checkNames('the options of limit()', options, OPTIONS);
  const { concurrency, rate, perNode, perGroup, groupRate, pauseOnRetryAfter } = options;
  const { graceMs = PERMITS.graceMs } = options;
  if ([concurrency, rate, perNode, perGroup, groupRate].every((each) => each === undefined)) {
    throw new InvalidArgumentError(
      `the limit '${name}' needs at least one of concurrency, rate, perGroup, groupRate and perNode`,
    );
  }
  if (pauseOnRetryAfter !== undefined && typeof pauseOnRetryAfter !== 'boolean') {
    const reason = `pauseOnRetryAfter must be true or false, got ${preview(pauseOnRetryAfter)}`;
    throw new InvalidArgumentError(reason, 'pauseOnRetryAfter');
  }
  if (concurrency !== undefined) checkWhole('concurrency', concurrency, 1);
  if (perNode !== undefined) checkWhole('perNode', perNode, 1);
  if (perGroup !== undefined) checkWhole('perGroup', perGroup, 1);
  checkWhole('graceMs', graceMs, PERMITS.minGraceMs, FIXED.maxTimerMs);
  const rules = {
    name,
    concurrency,
    rate: rate === undefined ? undefined : checkedRates(rate),
    perGroup,
    graceMs,
    ...(perNode !== undefined && { perNode }),
    ...(groupRate !== undefined && {
      groupRate: checkedRate('groupRate', groupRate, PERMITS.maxGroupWindowMs),
    }),
    ...(pauseOnRetryAfter && { pauseOnRetryAfter }),
  };
  return Object.freeze(Object.defineProperty(rules, IS_LIMIT, { value: true }));
}

/** The windows of the option `rate`, as a list. */
export function ratesOf({ rate }: Pick<AnyLimit, 'rate'>): readonly Rate[] {
  return [rate ?? []].flat();
}

function checkedRates(rate: Rate | readonly Rate[]): Rate | readonly Rate[] {
  if (!Array.isArray(rate)) return checkedRate('rate', rate as Rate, FIXED.maxTimerMs);
  if (rate.length === 0 || rate.length > PERMITS.maxWindows) {
    const reason = `rate must have 1 to ${PERMITS.maxWindows} windows, got ${rate.length}`;
    throw new InvalidArgumentError(reason, 'rate');
  }
  return Object.freeze([...rate].map((each) => checkedRate('rate', each, FIXED.maxTimerMs)));
}

function checkedRate(name: string, rate: Rate, maxWindowMs: number): Rate {
  checkNames(`the settings of ${name}`, rate, ['count', 'perMs']);
  checkWhole(`${name}.count`, rate.count, 1);
  checkWhole(`${name}.perMs`, rate.perMs, 1, maxWindowMs);
  return Object.freeze({ ...rate });
}

export function isLimitName(name: unknown): boolean {
  return typeof name === 'string' && NAME.test(name);
}

export function isLimit(value: unknown): value is AnyLimit {
  return Reflect.get(fieldsOf(value), IS_LIMIT) === true;
}

function checkNames(subject: string, value: unknown, names: readonly string[]): void {
  if (typeof value !== 'object' || value === null) {
    throw new InvalidArgumentError(`${subject} must be an object, got ${preview(value)}`);
  }
  const unknown = unknownName(Object.keys(value), names);
  if (unknown !== null) throw new InvalidArgumentError(`${subject} have an ${unknown}`);
}

function checkWhole(name: string, value: number, min: number, max = Number.MAX_SAFE_INTEGER): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  const reason = `${name} must be a whole number ${range}, got ${preview(value)}`;
  throw new InvalidArgumentError(reason, name);
}
