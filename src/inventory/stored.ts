/** Instances that a store keeps, asleep or awake. */
import type { Cause } from './causes.ts';
import type { Chart } from './chart.ts';
import type { InstanceFilter, InstanceRows } from './instances.ts';
import type { PendingShortening } from './shortening.ts';
import type { InstanceView } from './view.ts';

export interface StoredTotals {
  /** All of them, in any state. It is a lower bound if a state has `isCapped`. */
  readonly total: number;
  /** Those that stand still: halted or unreadable. */
  readonly halted: number;
  /** By the id of each active state. */
  readonly states: Readonly<Record<string, StoredState>>;
  /** How many shards each node serves. */
  readonly shards: Readonly<Record<string, number>>;
  /** Missing in the answers of the releases 1a1867f and 66eb89d5. */
  readonly trouble?: StoredTrouble | undefined;
  /** The names of the indexed fields. Missing in the same answers. */
  readonly fields?: readonly string[] | undefined;
  /** The kind's sorts, each with the index that it needs. Missing up to 0.2.0, and without any. */
  readonly sorts?: readonly { readonly name: string; readonly within: string | null }[] | undefined;
}

/** In `states`, for all entities of whose state the store counts only the beginning. */
export const LONG_STATE = '(too long)';

/** A statement about trouble looks at so many entities, which stops SQLite for up to 0.3 s. */
export const MAX_COUNTED = 100_000;
/** A statement about trouble looks at so many waiting messages, which takes up to 0.1 s. */
export const MAX_MESSAGES = 10_000;

/** What is wrong with a kind, as its store has it. */
export interface StoredTrouble {
  /** Their own work has thrown, and they wait for `retry`. */
  readonly halted: number;
  /** A node has tried to wake them, and their record does not fit its machine. */
  readonly unreadable: number;
  /** Of both, the largest first. With very many entities or texts, their counts add up to less. */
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
  /** Missing if there are none, and up to 0.3.0. */
  readonly shortenings?: readonly PendingShortening[] | undefined;
  /** Other kinds of the same store. No node of their own is there to report them. */
  readonly unserved?: readonly Unserved[] | undefined;
}

/** A kind that has entities or messages in a store, and no node. */
export interface Unserved {
  readonly kind: string;
  /** Of its entities. With 0, only messages wait for the kind. */
  readonly count: number;
  /** As in `StoredState`. */
  readonly isCapped?: boolean | undefined;
}

/** Each kind once, though all served kinds of its store report it. */
export function unservedAmong(
  troubles: readonly (Pick<StoredTrouble, 'unserved'> | null | undefined)[],
): readonly Unserved[] {
  const all = troubles.flatMap((trouble) => trouble?.unserved ?? []);
  return [...new Map(all.map((each) => [each.kind, each])).values()];
}

/** A consumer that keeps up is never so far behind. */
export const LAGGING_MS = 60_000;

/** The steps that the consumer of a feed has yet to take. */
export interface FeedLag {
  readonly name: string;
  readonly waiting: number;
  /** Entities with a step that has failed, and waits for its next attempt. */
  readonly heldUp: number;
  /** The keys of some of these entities. Missing if there are none, and from nodes up to 0.3.0. */
  readonly keys?: readonly string[] | undefined;
  /** When the oldest of them was stored, in milliseconds since 1970; null without any. */
  readonly since: number | null;
}

export interface StoredState {
  readonly count: number;
  /** Set if there are more than `count`: finished entities are counted only up to a cap. */
  readonly isCapped?: boolean | undefined;
  /** Milliseconds since 1970. */
  readonly oldest: number;
  /** In the state for longer than `declaredMs`. Nodes up to 0.3.0 also count without that. */
  readonly stuck: number;
  /** The count of `stuck` has ended at a limit. Released nodes omit this, and end at 200. */
  readonly isStuckCut?: boolean | undefined;
  /** As `StateCounts.declaredMs`. */
  readonly declaredMs?: number | undefined;
  /** As `StateCounts.usualMs`, which a node reports only for states with awake entities. */
  readonly usualMs?: number | null | undefined;
}

/** Each method rejects when the store does not answer in time. */
export interface StoredInstances {
  /** The kind's `version` on this node. */
  readonly version: number;
  totals(): Promise<StoredTotals>;
  /** A part of `totals` that needs no count of the healthy entities. */
  trouble(): Promise<StoredTrouble>;
  /** By the id of each state that declares its time: the entities that are there for longer. */
  overdue(): Promise<Readonly<Record<string, number>>>;
  list(filter: InstanceFilter): Promise<InstanceRows>;
  /** The first entities, by their keys, with this value in an indexed field, as people type it. */
  where(field: string, typed: string): Promise<InstanceRows>;
  /** Null when another node has the instance, or none. Rejects while that is unknown. */
  show(key: string): Promise<InstanceView | null>;
}

const plainState = { initial: null, invokes: [] } as const;

/** Of logic without states, such as `fromTransition`: its status is stored in their place. */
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
