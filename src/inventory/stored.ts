/**
 * What the inventory reads from a store about a kind's entities, whether they are loaded or not.
 */

import type { Cause } from './causes.ts';
import type { Chart } from './chart.ts';
import type { InstanceFilter, InstanceRows } from './instances.ts';
import type { KindWarnings } from './kind-warnings.ts';
import type { ScheduleStatus } from './schedules.ts';
import type { PendingShortening } from './shortening.ts';
import type { InstanceView } from './view.ts';

export interface StoredTotals {
  /** The number of entities. It is a lower bound if a state has `isCapped`. */
  readonly total: number;
  /** The number of halted or unreadable entities. */
  readonly halted: number;
  /** The counts by state id, for the states that have entities. */
  readonly states: Readonly<Record<string, StoredState>>;
  /** How many shards each node serves. */
  readonly shards: Readonly<Record<string, number>>;
  readonly trouble: StoredTrouble;
  /** The names of the indexed fields. */
  readonly fields: readonly string[];
  /** The kind's sorts, each with the index that it needs. Missing if there are none. */
  readonly sorts?: readonly { readonly name: string; readonly within: string | null }[] | undefined;
  /** Missing for a kind without steps, and unless it was asked for. */
  readonly queue?: QueueCounts | undefined;
}

interface BoundedCount {
  readonly count: number;
  /** True if `count` is only a lower bound. A capped 0 means that the number is unknown. */
  readonly isCapped: boolean;
}

interface CreationCounts {
  /** The number of keys that have a creation waiting in the inbox, and no unfinished entity. */
  readonly waiting: number;
  /** The keys whose creation waits behind a halted entity. */
  readonly blocked: number;
  /** True if the count has stopped at its bound, so that there may be more. */
  readonly isCapped: boolean;
}

/** The unfinished work of a kind. `queued` does not include the creations in the inbox. */
export interface QueueCounts {
  readonly queued: BoundedCount;
  readonly running: BoundedCount;
  readonly delayed: BoundedCount;
  readonly halted: number;
  readonly creations: CreationCounts;
}

/** The key in `states` for entities whose state value is too long for the store to group by. */
export const LONG_STATE = '(too long)';

/** The entities that a diagnostic query examines. This many block SQLite for up to 0.3 s. */
export const MAX_COUNTED = 100_000;
/** The waiting messages that a diagnostic query examines. This many take up to 0.1 s. */
export const MAX_MESSAGES = 10_000;

/** What is wrong with a kind, as its store has it. */
export interface StoredTrouble {
  /** Entities whose own work has thrown, and that wait for `retry`. */
  readonly halted: number;
  /** Entities that a node failed to load, because their record does not fit its machine. */
  readonly unreadable: number;
  /**
   * The causes of halted and unreadable entities, the most frequent first. With very many entities
   * or messages, their counts add up to less.
   */
  readonly causes: readonly Cause[];
  readonly deadLetters: number;
  /**
   * Entities with a delay that is overdue by more than 10 s, or with a message that has waited for
   * more than a minute, up to `MAX_COUNTED` and among `MAX_MESSAGES`.
   */
  readonly late: number;
  /** When the earliest late delay was due, or message was sent, in milliseconds since 1970. */
  readonly lateSince: number | null;
  /** Records of a lower version than the node has. Null while a large kind is being counted. */
  readonly oldVersions: number | null;
  readonly feeds: readonly FeedLag[];
  /** Only for a queue. */
  readonly blockedKeys?: BlockedKeys | undefined;
  /** Shortened retentions that do not yet apply to all data. Missing if there are none. */
  readonly shortenings?: readonly PendingShortening[] | undefined;
  /** Only for a kind with a `schedule`, once its scheduler has started. */
  readonly schedule?: ScheduleStatus | undefined;
  /**
   * The kinds of the same store that no node serves. They are reported here because they have no
   * node of their own.
   */
  readonly unserved?: readonly Unserved[] | undefined;
}

/** The keys of a queue that wait for `resume`, because an item has no retries left. */
export interface BlockedKeys {
  readonly count: number;
  /** When the first of them was blocked, in milliseconds since 1970. */
  readonly since: number | null;
  /** Some of them, with their redacted errors. */
  readonly keys: readonly { readonly key: string; readonly error: string }[];
}

/** A kind that has entities or messages in a store, and no node. */
export interface Unserved {
  readonly kind: string;
  /** The unfinished work, of which `running` has been interrupted. Missing if all counts are 0. */
  readonly queue?: QueueCounts | undefined;
  /** The number of the kind's entities. If it is 0, only messages wait for the kind. */
  readonly count: number;
  /** As in `StoredState`. */
  readonly isCapped?: boolean | undefined;
}

/** Lists each unserved kind once, although every served kind of its store reports it. */
export function unservedAmong(
  troubles: readonly (Pick<StoredTrouble, 'unserved'> | null | undefined)[],
): readonly Unserved[] {
  const all = troubles.flatMap((trouble) => trouble?.unserved ?? []);
  return [...new Map(all.map((each) => [each.kind, each])).values()];
}

/** The lag at which a feed is reported. A consumer that keeps up is never this far behind. */
export const LAGGING_MS = 60_000;

/** The entries that the consumer of a feed has yet to handle. */
export interface FeedLag {
  readonly name: string;
  readonly waiting: number;
  /** Entities with an entry that has failed and waits for its next attempt. */
  readonly heldUp: number;
  /** The keys of some of these entities. Missing if there are none. */
  readonly keys?: readonly string[] | undefined;
  /** When the oldest waiting entry was stored, in milliseconds since 1970. Null without any. */
  readonly since: number | null;
}

export interface StoredState {
  readonly count: number;
  /** Set if there are more than `count`: finished entities are counted only up to a cap. */
  readonly isCapped?: boolean | undefined;
  /** When the longest-waiting entity entered the state, in milliseconds since 1970. */
  readonly oldest: number;
  /** How many entities have been in the state for longer than `declaredMs`. */
  readonly stuck: number;
  /** Whether the counting of `stuck` has stopped at a limit. */
  readonly isStuckCut?: boolean | undefined;
  /** As `StateCounts.declaredMs`. */
  readonly declaredMs?: number | undefined;
  /** As `StateCounts.usualMs`, which a node reports only for states with awake entities. */
  readonly usualMs?: number | null | undefined;
}

/** Reads a kind's entities. Each method rejects if the store does not answer in time. */
export interface StoredInstances {
  readonly storeId: string;
  readonly mayAlwaysFail: boolean;
  readonly isQueue?: boolean;
  /** The kind's `version` on this node. */
  readonly version: number;
  readonly minorVersion?: number | undefined;
  /** The pattern and the zone of the kind's `schedule` on this node. */
  readonly schedule?: string | undefined;
  /** The feeds that the kind declares on this node. */
  readonly feeds: readonly string[];
  readonly warnings?: KindWarnings;
  /** `withQueue` adds `queue`, which takes five more statements. */
  totals(withQueue?: boolean): Promise<StoredTotals>;
  /** A part of `totals` that needs no count of the healthy entities. */
  trouble(): Promise<StoredTrouble>;
  /** The number of entities beyond `stuckAfterMs`, by the id of each state that declares it. */
  overdue(): Promise<Readonly<Record<string, number>>>;
  list(filter: InstanceFilter): Promise<InstanceRows>;
  /**
   * The first entities, in key order, whose indexed `field` has a value. `typed` is that value as a
   * user has entered it.
   */
  where(field: string, typed: string): Promise<InstanceRows>;
  /** Returns null if the entity is missing or on another node. Rejects while that is unknown. */
  show(key: string): Promise<InstanceView | null>;
}

const plainState = { initial: null, invokes: [] } as const;

/** The chart of logic without states, such as `fromTransition`. Its status serves as its state. */
export const PLAIN_CHART: Chart = {
  id: 'plain',
  hash: 'plain',
  edges: [],
  names: {},
  states: [
    { ...plainState, id: 'plain', name: 'plain', parent: null, type: 'compound' },
    { ...plainState, id: 'active', name: 'active', parent: 'plain', type: 'atomic' },
    { ...plainState, id: 'done', name: 'done', parent: 'plain', type: 'final' },
  ],
};
