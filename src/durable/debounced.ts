/** Implements `debounced`: it checks options and events, and defines the kind of the keys. */

import type {
  AnyActorRef,
  EventObject,
  InputFrom,
  MetaObject,
  StateMachine,
  StateSchema,
} from 'xstate';
import type { StandardSchema } from '../actors/running/standard-schema.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { optionProblem } from '../errors/option-rules.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { DURABLE } from '../limits/durable.ts';
import { debounceMachine } from './debounce/debounce-machine.ts';
import { inputFault } from './debounce/input-fault.ts';
import { type AnyKind, DEBOUNCES, defineKind, definitionOf, isKind, type Kind } from './kind.ts';
import { DEBOUNCED_SUFFIX } from './record/debounced-parent.ts';
import { partsOf } from './sequence/parts.ts';

/** The options of `debounced`. */
export interface DebounceOptions {
  /** A job starts once its key has received no `run` for this long. Default: 0. */
  readonly quietMs?: number | undefined;
  /**
   * A job starts at the latest this long after the first `run` of a burst, unless the key's
   * previous job is unfinished. This option requires `quietMs`, must not be less than `quietMs`,
   * and may be `Infinity`. Default: ten times `quietMs`.
   */
  readonly maxWaitMs?: number | undefined;
}

/**
 * The events that a debounced entity accepts. `run` requests a job with this input. `cancel` drops
 * the input that waits, and does not affect a job that has started.
 */
export type DebounceEvent<TInput> =
  | (undefined extends TInput
      ? { readonly type: 'run'; readonly input?: TInput }
      : { readonly type: 'run'; readonly input: TInput })
  | { readonly type: 'cancel' };

/** The machine of a debounced entity, which determines the type of its snapshots. */
export type DebounceMachine<TInput> = StateMachine<
  {
    /** The input that waits, and the times of the first and the last `run` of its burst. */
    readonly next: {
      readonly input: TInput;
      readonly firstAt: number;
      readonly lastAt: number;
    } | null;
    /** Why the last job has refused its input (in `refused`) or has not succeeded (in `stale`). */
    readonly error: string | null;
  },
  DebounceEvent<TInput>,
  Record<string, AnyActorRef | undefined>,
  never,
  never,
  never,
  never,
  | 'idle'
  | 'waiting'
  | { running: 'latest' | 'outdated' | 'checking' | 'checked' }
  | 'refused'
  | 'stale'
  | 'expired',
  never,
  undefined,
  undefined,
  EventObject,
  MetaObject,
  StateSchema
>;

/** An expired key holds nothing of value, so it is deleted soon. */
const FORGET_AFTER_MS = 60_000;

/**
 * Refuses an input that cannot be stored, and an event such as `{ type: 'run', page }`, whose job
 * would run without its data.
 */
const EVENT_SCHEMA: StandardSchema = {
  '~standard': {
    version: 1,
    vendor: 'chartmesh',
    validate: (value) => {
      const { type, input, ...others } = fieldsOf(value);
      const [field] = Object.keys(others);
      if (type !== 'run') return { value };
      const message =
        field === undefined
          ? inputFault(input)
          : `the event run has no field ${preview(field)}: put the job's data into its field input`;
      return message === null ? { value } : { issues: [{ message }] };
    },
  },
};

/**
 * Defines the kind `NAME.debounced`, which runs a job once after a burst of events. `job` is a kind
 * whose machine is a `sequence`. Serve both `job` and the returned kind. To request a job, post
 * `{ type: 'run', input }` to an entity of the returned kind. Each entity key is debounced
 * separately.
 *
 * Every `run` event is followed by a job that has its input, or the input of a later `run`. Only
 * one job runs at a time for each key. Any number of events that arrive while it runs cause one
 * further job.
 *
 * See `docs/reference/kinds.md` for the order of events, halted jobs, refused inputs and deploys.
 *
 * @example
 * ```ts
 * import { Cluster } from 'chartmesh';
 * import { debounced, defineKind, entities } from 'chartmesh/durable';
 * import { sequence } from 'chartmesh/machine';
 *
 * const machine = sequence<{ page: string }>()
 *   .step('index', ({ input }) => console.log(input.page))
 *   .done();
 * const indexKind = defineKind({ name: 'index', machine, forgetAfterMs: 86_400_000 });
 *
 * entities(Cluster, indexKind);
 * const soon = entities(Cluster, debounced(indexKind, { quietMs: 5_000 }));
 *
 * export const edited = (page: string) => soon.get(page).post({ type: 'run', input: { page } });
 * ```
 *
 * @throws InvalidEntityOptionError
 */
export function debounced<TJob extends AnyKind>(
  job: TJob,
  options?: DebounceOptions,
): Kind<
  `${TJob['name']}.debounced`,
  DebounceMachine<InputFrom<TJob['machine']>>,
  DebounceEvent<InputFrom<TJob['machine']>>,
  Record<never, never>,
  never
>;
export function debounced(job: AnyKind, options: DebounceOptions = {}): object {
  if (!isKind(job)) refuse(`the job must be a kind from defineKind(), got ${preview(job)}`);
  // Only a sequence is known to end on `cancel`, and to refuse it while that would be unsafe.
  if (partsOf(job.machine) === undefined)
    refuse(
      `the machine of ${preview(job.name)} must be a sequence: to debounce a chart, run it from a sequence with runEntity`,
    );
  const name = job.name + DEBOUNCED_SUFFIX;
  if (Buffer.byteLength(name) > DURABLE.maxKindBytes)
    refuse(
      `the job's name and '.debounced' may have at most ${DURABLE.maxKindBytes} bytes together`,
    );
  const { quietMs, maxWaitMs } = checkedOptions(options);
  return defineKind({
    name,
    machine: debounceMachine(definitionOf(job), quietMs, maxWaitMs),
    schema: EVENT_SCHEMA,
    input: () => undefined,
    forgetAfterMs: FORGET_AFTER_MS,
    ...{ [DEBOUNCES]: true },
  });
}

function checkedOptions(options: DebounceOptions) {
  const isQuietMs = (value: unknown) =>
    typeof value === 'number' && value >= 0 && value <= DURABLE.maxKeptMs;
  const rules = { quietMs: [isQuietMs, `a number from 0 to ${DURABLE.maxKeptMs}`] } as const;
  const problem = optionProblem(options, rules, ['maxWaitMs']);
  if (problem !== null) refuse(problem);
  const { quietMs = 0 } = options;
  const { maxWaitMs = 10 * quietMs } = options;
  if (!(typeof maxWaitMs === 'number' && maxWaitMs >= quietMs))
    refuse(
      `maxWaitMs must be a number of at least quietMs (${quietMs}), got ${preview(maxWaitMs)}`,
    );
  if (maxWaitMs > 0 && options.quietMs === undefined)
    refuse(
      'maxWaitMs has no effect without quietMs, because a job then starts at once: add quietMs',
    );
  return { quietMs, maxWaitMs };
}

function refuse(reason: string): never {
  throw new InvalidEntityOptionError(`debounced: ${reason}`);
}
