/** Implements `defineQueue`. Like a kind, a queue is a plain value, which starts nothing. */
import { isSchema, type StandardSchema } from '../actors/running/standard-schema.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { A_BOOLEAN, A_FUNCTION, optionProblem, required } from '../errors/option-rules.ts';
import { fieldsOf } from '../fields.ts';
import { DURABLE } from '../limits/durable.ts';
import { QUEUES } from '../limits/queues.ts';
import { CONTROL_SCHEMA, SETTING_RULES, upTo } from './keyed/controls.ts';
import { QUEUE_SUFFIX } from './keyed/item.ts';
import type { KeySettings } from './keyed/key-state.ts';
import { queueMachine } from './keyed/queue-machine.ts';
import type { TurnInput } from './keyed/turn.ts';
import { type AnyKind, defineKind, QUEUE_RULES } from './kind.ts';
import { type AnyLimit, isLimit } from './machine/limit.ts';
import { rulesOf, type StepOptions, step } from './machine/step.ts';
import type { Tuning } from './options.ts';

const STEP_OPTIONS = [
  ...(['retries', 'minDelayMs', 'maxDelayMs'] as const),
  ...(['timeoutMs', 'releaseAfterMs', 'concurrency'] as const),
];
const KIND_OPTIONS = ['onceForMs', 'handOverMs', 'forgetAfterMs', 'minorVersion'];

/** The options of `defineQueue`, apart from `run` and `batch`. */
export interface QueueOptions<TInput = unknown, TName extends string = string, TAdded = TInput>
  extends KeySettings,
    Pick<StepOptions, 'minDelayMs' | 'maxDelayMs' | 'releaseAfterMs'>,
    Pick<Tuning, 'onceForMs' | 'handOverMs'> {
  /** The name of the queue, the same in all processes. Its keys are the kind `NAME.queue`. */
  readonly name: TName;
  /** The number of retries of an item. `Infinity` never gives up. Default: 10. */
  readonly retries?: number | undefined;
  /** The timeout of one call, which may be exceeded by 50 ms. Default: a minute. */
  readonly timeoutMs?: number | undefined;
  /** The most calls that run at once on one node, for all keys together. Default: no limit. */
  readonly concurrency?: number | undefined;
  /**
   * A `limit()` for all keys and nodes together, in place of `concurrency`. A function chooses the
   * limit for a key, and must depend only on that key. If it throws, the key is blocked.
   */
  readonly limit?: AnyLimit | ((args: { readonly queueKey: string }) => AnyLimit) | undefined;
  /** Validates each input before it runs. An input that it refuses becomes a dead letter. */
  readonly schema?:
    | (StandardSchema & {
        readonly '~standard': {
          readonly types?: { readonly input: TAdded; readonly output: TInput } | undefined;
        };
      })
    | undefined;
  /** An item that has waited for this long becomes a dead letter. Default: never. */
  readonly expireAfterMs?: number | undefined;
  /**
   * If true, an item without retries left becomes a dead letter, and its key goes on. Otherwise it
   * blocks its key until `resume`. Default: false.
   */
  readonly mayFail?: boolean | undefined;
  /** Dead letters are deleted after this time, which is at least 14 days. Default: never. */
  readonly forgetAfterMs?: number | undefined;
  /**
   * Raise it if old nodes must not run the items that new producers add. The nodes with the highest
   * number run all keys. Default: 0.
   */
  readonly minorVersion?: number | undefined;
}

/** The argument of a queue's function `run`. */
export interface QueueCall<TInput> {
  readonly input: TInput;
  /** The idempotency key of the item, which stays the same for each retry and after `resend`. */
  readonly key: string;
  /** The key to which the item was added. */
  readonly queueKey: string;
  /** The number of the attempt, from 1. `resume` starts the count anew. */
  readonly attempt: number;
  /** Aborted when the call times out, or is interrupted. */
  readonly signal: AbortSignal;
}

/** The argument of `run` in a queue with the option `batch`. */
export interface QueueBatch<TInput> extends Omit<QueueCall<TInput>, 'input' | 'key'> {
  /** Items of one key, oldest first. */
  readonly items: readonly Pick<QueueCall<TInput>, 'input' | 'key'>[];
}

declare const ADDED: unique symbol;

/** A queue, as `defineQueue` returns it. `add` takes a `TAdded`, and `run` takes a `TCall`. */
export interface QueueKind<TAdded = unknown, TName extends string = string, TCall = unknown>
  extends Omit<AnyKind, 'provide'> {
  readonly name: `${TName}.queue`;
  readonly [ADDED]: { readonly input: TAdded; readonly name: TName };
  /** Returns the same queue with another function `run`. It is meant for tests. */
  provide(implementations: { run(args: TCall): unknown }): this;
}

export type AddedTo<TQueue extends QueueKind> = TQueue[typeof ADDED]['input'];
export type NameOf<TQueue extends QueueKind> = TQueue[typeof ADDED]['name'];

export const NAME_RULE = required([
  (name) => typeof name === 'string' && name !== '' && !name.endsWith(QUEUE_SUFFIX),
  `a string that does not end in ${QUEUE_SUFFIX}`,
]);

const RULES = {
  ...SETTING_RULES,
  name: NAME_RULE,
  run: required(A_FUNCTION),
  batch: upTo(QUEUES.maxBatch),
  schema: [isSchema, 'a Standard Schema, such as one from valibot or zod'],
  expireAfterMs: [(ms: unknown) => typeof ms === 'number' && ms > 0, 'a positive number'],
  forgetAfterMs: [
    (ms: unknown) => typeof ms === 'number' && ms >= DURABLE.minKeepDeadMs,
    `at least ${DURABLE.minKeepDeadMs}, since dead letters are kept for 14 days in any case`,
  ],
  mayFail: A_BOOLEAN,
  limit: [
    (limit: unknown) => isLimit(limit) || typeof limit === 'function',
    'the result of limit(), or a function that returns one',
  ],
} as const;

/**
 * Defines a queue, whose function `run` is called for each item, and is retried like a step. Items
 * with the same key run in order, and keys take turns. Pass the result to `queue` in each worker.
 *
 * See `docs/entities/queues.md` for what becomes of an item that fails, and what a crash repeats.
 *
 * @example
 * ```ts
 * import { defineQueue, type QueueCall } from 'chartmesh/durable';
 *
 * export const pings = defineQueue({
 *   name: 'pings',
 *   async run({ input, key, signal }: QueueCall<{ url: string }>) {
 *     const headers = { 'idempotency-key': key };
 *     const { ok, status } = await fetch(input.url, { headers, signal });
 *     if (!ok) throw new Error(`status ${status}`);
 *   },
 * });
 * ```
 *
 * @throws InvalidEntityOptionError, InvalidArgumentError
 */
export function defineQueue<TInput, TName extends string = string, TAdded = TInput>(
  options: QueueOptions<TInput, TName, TAdded> & {
    readonly batch?: undefined;
    run(args: QueueCall<TInput>): unknown;
  },
): QueueKind<TAdded, TName, QueueCall<TInput>>;
/** Defines a queue whose function `run` gets up to `batch` items of one key, at most 1,000. */
export function defineQueue<TInput, TName extends string = string, TAdded = TInput>(
  options: QueueOptions<TInput, TName, TAdded> & {
    readonly batch: number;
    run(args: QueueBatch<TInput>): unknown;
  },
): QueueKind<TAdded, TName, QueueBatch<TInput>>;
export function defineQueue(given: Options): object {
  const problem = optionProblem(given, RULES, [...STEP_OPTIONS, ...KIND_OPTIONS]);
  if (problem !== null) refuse(problem);
  return queueOf({ ...given });
}

type Options = QueueOptions & { readonly batch?: number | undefined; run(args: never): unknown };

function queueOf(options: Options): object {
  const { name, run, batch, perKey, keyRate, schema, limit: given } = options;
  const { expireAfterMs = Number.POSITIVE_INFINITY, mayFail = false } = options;
  const pick = (names: readonly string[]) =>
    Object.fromEntries(names.map((each) => [each, fieldsOf(options)[each]]));
  const limit: StepOptions<TurnInput>['limit'] =
    typeof given === 'function'
      ? ({ input: { queueKey } }) => ungrouped(given({ queueKey }))
      : given && ungrouped(given);
  const rules = rulesOf(step(async () => {}, { ...pick(STEP_OPTIONS), limit }));
  const { machine, hooks } = queueMachine({
    run,
    batch,
    perKey,
    keyRate,
    schema,
    expireAfterMs,
    mayFail,
    step: rules ?? refuse('the step has no rules'),
  });
  const kind = defineKind({
    name: name + QUEUE_SUFFIX,
    machine,
    schema: CONTROL_SCHEMA,
    input: (key) => key,
    idleMs: QUEUES.idleMs,
    forgetSoonerMs: { expired: 1 },
    ...pick(KIND_OPTIONS),
    ...{ [QUEUE_RULES]: hooks },
  });
  const provide = (implementations: Pick<Options, 'run'>) => {
    const problem = optionProblem(implementations, { run: RULES.run });
    return problem === null ? queueOf({ ...options, ...implementations }) : refuse(problem);
  };
  const own = { ...Object.getOwnPropertyDescriptors(kind), provide: { value: provide } };
  return Object.freeze(Object.defineProperties({}, own));
}

function ungrouped(limit: AnyLimit): AnyLimit {
  if (!isLimit(limit) || !(limit.perGroup ?? limit.groupRate)) return limit;
  return refuse("use perKey and keyRate in place of the limit's perGroup and groupRate");
}

function refuse(problem: string): never {
  throw new InvalidEntityOptionError(`defineQueue: ${problem}`);
}
