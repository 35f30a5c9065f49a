/** Instances that a store keeps, asleep or awake. */
import type { Chart } from './chart.ts';
import type { InstanceFilter, InstanceRows } from './instances.ts';
import type { InstanceView } from './view.ts';

export interface StoredTotals {
  /** All of them, in any state. */
  readonly total: number;
  readonly halted: number;
  /** By the id of each active state. */
  readonly states: Readonly<Record<string, StoredState>>;
  /** How many shards each node serves. */
  readonly shards: Readonly<Record<string, number>>;
}

export interface StoredState {
  readonly count: number;
  /** Milliseconds since 1970. */
  readonly oldest: number;
  /** In the state for much longer than usual, up to a limit. */
  readonly stuck: number;
  /** As `StateCounts.usualMs`, which a node tells only for states with awake entities. */
  readonly usualMs?: number | null | undefined;
}

/** Each method rejects when the store does not answer in time. */
export interface StoredInstances {
  totals(): Promise<StoredTotals>;
  list(filter: InstanceFilter): Promise<InstanceRows>;
  /** Null when another node has the instance, or none. Rejects while nobody can tell. */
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
