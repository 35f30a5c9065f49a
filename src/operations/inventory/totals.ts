/** Adds up the counts of machine instances that the individual nodes report. */
import { mergedFailing } from '../../inventory/failing-steps.ts';
import type { MachineCounts, ServedKind, StateCounts } from '../../inventory/inventory.ts';
import {
  type StoredState,
  type StoredTotals,
  type StoredTrouble,
  type Unserved,
  unservedAmong,
} from '../../inventory/stored.ts';
import type { NodeId } from '../../membership/node-id.ts';

export interface NodeCounts {
  readonly node: NodeId;
  /** Null when the node has not answered. */
  readonly machines: readonly MachineCounts[] | null;
  readonly problem?: string;
  /** Whether the cluster considers the node lost, and continues without it. */
  readonly isLost?: boolean;
}

/**
 * The nodes that have not answered but are not lost. Their instances are missing from the totals.
 */
export function silentIn(nodes: readonly NodeCounts[]): readonly NodeId[] {
  return nodes.flatMap(({ node, machines, isLost }) => (machines || isLost ? [] : [node]));
}

export interface MachineTotal extends MachineCounts {
  /**
   * The number of instances, including sleeping entities, as counted in `states`. Null if the store
   * has not answered, in which case `states` counts only awake entities.
   */
  readonly total: number | null;
  readonly states: Readonly<
    Record<string, StateCounts & Pick<StoredState, 'isStuckCut' | 'isCapped'>>
  >;
  /**
   * Set if the store has not answered for a while: the time at which the reported counts were
   * taken.
   */
  readonly countedAt?: number | undefined;
  /** Set while `total` is null only because the first count waits behind those of other kinds. */
  readonly isCounting?: true;
  /** The number of entities that are halted or unreadable. */
  readonly halted: number;
  /** The problems that were found in the store. Set only for entities whose store has answered. */
  readonly trouble?: StoredTrouble | undefined;
  /** The states that no migration moves, each with one entity. Set by `withRemovedStates`. */
  readonly removedStates?: readonly { readonly state: string; readonly key: string }[];
  /** The names of the indexed fields. Set under the same conditions as `trouble`. */
  readonly fields?: readonly string[] | undefined;
  readonly sorts?: StoredTotals['sorts'];
  readonly queue?: StoredTotals['queue'];
  /** How many shards of these entities each node serves. */
  readonly shards: Readonly<Record<string, number>>;
  /** The nodes that have a `schedule` for the kind, by its pattern. Missing if there are none. */
  readonly schedules?: Readonly<Record<string, readonly NodeId[]>>;
  /** How each node serves the kind. */
  readonly serving?: readonly (ServedKind & { readonly node: NodeId })[];
  /** The nodes that report this machine, those with its highest `version` first. */
  readonly nodes: readonly NodeId[];
}

export function isQueue({ serving }: MachineTotal): boolean {
  return serving?.some((node) => node.isQueue) ?? false;
}

/** The id of a kind's store. */
export function storeOf({ serving }: MachineTotal): string {
  return serving?.[0]?.storeId ?? '';
}

/**
 * Lists the kinds that no node serves. `more` adds kinds that were read directly from a store.
 * Kinds in `machines` are removed, because a node may report a kind as unserved merely for lack of
 * a link to its nodes.
 */
export function unservedOf(
  machines: readonly MachineTotal[],
  more: readonly Unserved[] = [],
): readonly Unserved[] {
  return unservedAmong([...machines.map(({ trouble }) => trouble), { unserved: more }]).filter(
    ({ kind }) => machines.every(({ machine }) => machine !== `entity:${kind}`),
  );
}

/**
 * Whether the number of stuck entities in a state is only a lower bound. A store examines a limited
 * number of entities.
 */
export function isAtLeast({ states }: MachineTotal, state: string): boolean {
  const { count = 0, stuck = 0, isStuckCut = false } = states[state] ?? {};
  return isStuckCut && stuck < count;
}

/** Whether `total` is a lower bound, because a final state was counted only up to its cap. */
export function hasCap({ states }: MachineTotal): boolean {
  return Object.values(states).some(({ isCapped }) => isCapped);
}

const NOT_STORED = { halted: 0, shards: {} };

/**
 * Adds up the counts of each machine, and sorts the totals by name. During a deploy, a kind gets
 * the chart of its highest `version`.
 */
export function totalsOf(nodes: readonly NodeCounts[]): readonly MachineTotal[] {
  const totals = new Map<string, MachineTotal>();
  for (const { node, counts } of newestFirst(nodes)) {
    const present = totals.get(counts.machine);
    const sum = present ? sumOf(present, counts) : counts;
    const all = [...(present?.nodes ?? []), node];
    const { schedule, served } = counts;
    const serving = served && { serving: [...(present?.serving ?? []), { node, ...served }] };
    const scheduled = schedule !== undefined && {
      schedules: joined(present?.schedules ?? {}, { [schedule]: [node] }, (a, b) => [...a, ...b]),
    };
    totals.set(counts.machine, {
      ...sum,
      ...NOT_STORED,
      ...scheduled,
      ...serving,
      total: sum.running,
      nodes: all,
    });
  }
  return [...totals.values()].sort((a, b) => (a.machine < b.machine ? -1 : 1));
}

/** The nodes that serve a kind with a lower `version` than another node does. */
export function outdatedIn(nodes: readonly NodeCounts[], machine: string): readonly NodeId[] {
  const serving = newestFirst(nodes).filter(({ counts }) => counts.machine === machine);
  const highest = serving[0]?.counts.version;
  return serving.filter(({ counts }) => counts.version !== highest).map(({ node }) => node);
}

function newestFirst(nodes: readonly NodeCounts[]) {
  return nodes
    .flatMap(({ node, machines }) => (machines ?? []).map((counts) => ({ node, counts })))
    .sort((a, b) => byNewest(a.counts.served, b.counts.served));
}

function byNewest(a?: ServedKind, b?: ServedKind): number {
  return (b?.version ?? 0) - (a?.version ?? 0) || (b?.minorVersion ?? 0) - (a?.minorVersion ?? 0);
}

export interface VersionGroup extends Pick<ServedKind, 'version' | 'minorVersion'> {
  readonly nodes: readonly NodeId[];
}

/** Groups a kind's nodes by their versions, the highest first. Only that group gets entities. */
export function versionGroupsOf({
  serving = [],
}: Pick<MachineTotal, 'serving'>): readonly VersionGroup[] {
  const groups = new Map<string, VersionGroup>();
  for (const { node, version, minorVersion = 0 } of serving) {
    const key = `${version}.${minorVersion}`;
    const nodes = [...(groups.get(key)?.nodes ?? []), node];
    groups.set(key, { version, ...(minorVersion && { minorVersion }), nodes });
  }
  return [...groups.values()];
}

/**
 * Replaces the counts of awake entities by those of the store. `stored` is null if the store has
 * not answered.
 */
export function withStored(machine: MachineTotal, stored: StoredTotals | null): MachineTotal {
  if (stored === null) return { ...machine, total: null };
  const states = Object.entries(stored.states).map(([id, state]) => {
    const awake = machine.states[id];
    return [id, { ...state, usualMs: awake?.usualMs ?? state.usualMs ?? null }];
  });
  const { total, halted, shards, trouble, fields, sorts, queue } = stored;
  return {
    ...machine,
    total,
    halted,
    shards,
    trouble,
    fields,
    ...(sorts && { sorts }),
    ...(queue && { queue }),
    states: Object.fromEntries(states),
  };
}

function sumOf(total: MachineCounts, counts: MachineCounts): MachineCounts {
  const failing = mergedFailing([...(total.failing ?? []), ...(counts.failing ?? [])]);
  const failedJobs = mergedFailing([...(total.failedJobs ?? []), ...(counts.failedJobs ?? [])]);
  const ofFeeds = mergedFailing([...(total.failingFeeds ?? []), ...(counts.failingFeeds ?? [])]);
  return {
    ...total,
    ...(failing.length > 0 && { failing }),
    ...(failedJobs.length > 0 && { failedJobs }),
    ...(ofFeeds.length > 0 && { failingFeeds: ofFeeds }),
    running: total.running + counts.running,
    ended: total.ended + counts.ended,
    states: joined(total.states, counts.states, statesTogether),
    // Edge counts are added only for the same chart, because another version of the machine numbers
    // its edges differently.
    edges:
      total.chart === counts.chart
        ? joined(total.edges, counts.edges, (a, b) => a + b)
        : total.edges,
  };
}

function statesTogether(a: StateCounts, b: StateCounts): StateCounts {
  return {
    ...a,
    count: a.count + b.count,
    oldest: Math.min(a.oldest, b.oldest),
    usualMs: a.usualMs === null ? b.usualMs : Math.max(a.usualMs, b.usualMs ?? 0),
    stuck: a.stuck + b.stuck,
  };
}

function joined<T>(
  all: Readonly<Record<string, T>>,
  further: Readonly<Record<string, T>>,
  together: (a: T, b: T) => T,
): Readonly<Record<string, T>> {
  const result = { ...all };
  for (const [key, value] of Object.entries(further)) {
    const present = result[key];
    result[key] = present === undefined ? value : together(present, value);
  }
  return result;
}
