/** The types of the object that `queue` returns. */
import type { AskOptions } from '../actors/association/association.ts';
import type { DeadLetterCalls, DeadLetterPage } from './dead-letters.ts';
import type { Entities, Filter, Page, PostOptions } from './entity-types.ts';
import type { KeyFacts, KeySettings, KeyState } from './keyed/key-state.ts';
import type { AnyKind } from './kind.ts';
import type { ServeOptions } from './options.ts';
import type { EntityDeadLetter } from './query/dead-letter-queries.ts';

/** The options of `queue(cluster, definition, options)`. */
export interface QueueHandleOptions extends ServeOptions {
  /**
   * Among how many keys this process divides the items that it adds without `key`, up to 256. Each
   * key runs on one worker, so raise it if you have more than about four workers. Default: 16.
   *
   * Items with `once` always use 16 keys, since duplicates must meet in the same key.
   */
  readonly sharedKeys?: number | undefined;
}

export interface AddOptions extends PostOptions {
  /**
   * Items with the same key run in order. It has at most 1,024 bytes, and does not begin with `~`.
   * Omit the option if the order does not matter. The value `undefined` is refused.
   */
  readonly key?: string;
}

/** A value as operators see it: as JSON data, with secrets redacted, and cut where it is long. */
type Shown<T> = T extends Date | ArrayBufferView | bigint
  ? string
  : T extends readonly (infer TPart)[] | ReadonlySet<infer TPart>
    ? readonly Shown<TPart>[] | string
    : T extends object
      ? { readonly [TKey in keyof T]?: Shown<T[TKey]> }
      : T | string;

export interface QueueItem<TInput = unknown> {
  /** The id to pass to `drop`, or as the option `after` to list the next page. */
  readonly id: string;
  /** When the item was added. */
  readonly at: Date;
  /** The input, truncated and with secrets redacted. Undefined if the row is not an item. */
  readonly input: Shown<TInput> | undefined;
}

/** A key of a queue, as `list` returns it. */
export interface QueueKey {
  readonly key: string;
  /**
   * The state of the key. It is `throttled` by its `keyRate`, `waiting` during a backoff, and
   * `blocked` once an item has no retries left.
   */
  readonly value: KeyState;
  /** When the key has entered that state. */
  readonly since: Date;
  readonly context: KeyFacts;
  /** Why the key has halted, as after an item has crashed its workers. */
  readonly halted?: string;
}

export interface QueueBacklog {
  /** The number of unfinished items, including those that are running. */
  readonly count: number;
  /** True if the key has more items than the 100,000 that are counted. */
  readonly isCapped: boolean;
  /** When the first of them was added; null if there is none. */
  readonly oldestAt: Date | null;
}

type KeyFilter = Pick<Filter<AnyKind>, 'olderThanMs' | 'keyPrefix'> & {
  readonly in?: KeyState | readonly KeyState[];
  readonly status?: 'halted';
};

type DeadItem<TInput> = Omit<EntityDeadLetter, 'event'> & {
  /** The item. Its input is truncated and has secrets redacted. Null if it is unreadable. */
  readonly event: { readonly type: 'add'; readonly input: Shown<TInput> | undefined } | null;
};

/**
 * A queue, as `queue` returns it. A guest can call `pause`, `resume`, `configure`, `drop` and
 * `retry` only if the nodes have `guestsMayManage`.
 */
export interface Queue<TInput = unknown>
  extends Omit<DeadLetterCalls, 'deadLetters'>,
    Pick<Entities, 'started' | 'stop' | typeof Symbol.asyncDispose> {
  /**
   * Stores an item, and resolves once it is committed, or is inserted in `tx`. Concurrent calls
   * keep their order, and share one insert. An item whose `once` has run in its key is skipped.
   *
   * @throws EntityError, NotSerializableError, InvalidEntityOptionError
   */
  add(input: TInput, options?: AddOptions): Promise<void>;
  /**
   * Lists the unfinished items of a key, oldest first, including those that are running. A page has
   * 100 items by default, and at most 1,000. It needs no worker if `queue` was given a `store`.
   */
  items(key: string, page?: Page<string>, options?: AskOptions): Promise<QueueItem<TInput>[]>;
  /** Counts the unfinished items of a key. It needs no worker if `queue` was given a `store`. */
  backlog(key: string, options?: AskOptions): Promise<QueueBacklog>;
  /** Starts no further call for the key until `resume`. Running calls finish. */
  pause(key: string, options?: AskOptions): Promise<void>;
  /** Continues a key that is paused, blocked or in a backoff, and resets its retries. */
  resume(key: string, options?: AskOptions): Promise<void>;
  /** Replaces the key's own settings. `{}` restores those of the queue. */
  configure(key: string, settings: KeySettings, options?: AskOptions): Promise<void>;
  /**
   * Makes dead letters of up to 1,000 items, or with `{ all: true }` of all that the key has now.
   * An item that is running is spared, and its id is returned. The key keeps its state.
   */
  drop(
    key: string,
    items: readonly string[] | { readonly all: true },
    options?: AskOptions,
  ): Promise<{ readonly running: readonly string[] }>;
  /** Lists the stored keys, in the order of their names. A key is stored from its first turn on. */
  list(query?: KeyFilter & Page<string>, options?: AskOptions): Promise<QueueKey[]>;
  /** Counts keys, and not items. */
  count(filter?: KeyFilter, options?: AskOptions): Promise<number>;
  /** Resumes a key that has halted. Resolves to false if it had not. */
  retry(key: string, options?: AskOptions): Promise<boolean>;
  /** Lists the items that have failed or expired, were invalid, or were dropped, newest first. */
  deadLetters(page?: DeadLetterPage, options?: AskOptions): Promise<DeadItem<TInput>[]>;
}
