/** Decides what is a problem in a kind or another machine. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import type { Cause } from '../../inventory/causes.ts';
import { FAILED_STATE, STALE_STATE } from '../../inventory/failed-jobs.ts';
import type { FailingStep } from '../../inventory/failing-steps.ts';
import { distinctWarnings, type KindWarning } from '../../inventory/kind-warnings.ts';
import type { PendingShortening } from '../../inventory/shortening.ts';
import {
  type BlockedKeys,
  type FeedLag,
  LAGGING_MS,
  LONG_STATE,
  MAX_MESSAGES,
  type Unserved,
} from '../../inventory/stored.ts';
import { isAtLeast, type MachineTotal, unservedOf, versionGroupsOf } from '../inventory/totals.ts';

/** `machine` is the name in the inventory, such as `entity:orders`. */
export type MachineFinding = { readonly machine: string } & (
  | ({ readonly type: 'unserved' } & Unserved)
  /**
   * The store does not answer. The other findings are then unknown, or date from the time
   * `countedAt`.
   */
  | { readonly type: 'uncounted'; readonly countedAt: number | null }
  | {
      readonly type: 'halted' | 'unreadable';
      readonly count: number;
      /** The most frequent first. Their counts may add up to less than `count`. */
      readonly causes: readonly Cause[];
    }
  /** The machine lacks the state with the id `state`. `key` is one of its entities. */
  | {
      readonly type: 'removed_state';
      readonly state: string;
      readonly count: number;
      readonly isAtLeast: boolean;
      readonly key: string;
    }
  | ({ readonly type: 'blocked_keys' } & BlockedKeys)
  | ({ readonly type: 'retention' } & PendingShortening)
  | { readonly type: 'dead_letters'; readonly count: number }
  | ({ readonly type: 'failed_attempts' } & FailingStep)
  /** `count` comes from the store. A running node remembers `latest` for an hour. */
  | {
      readonly type: 'failed_jobs';
      readonly count: number;
      readonly isAtLeast: boolean;
      readonly latest: FailingStep | undefined;
      /** Set if a kind of `debounced` starts these jobs, and `count` has its stale keys. */
      readonly isDebounced: boolean;
    }
  | {
      readonly type: 'late';
      readonly count: number;
      readonly isAtLeast: boolean;
      readonly since: number | null;
    }
  | {
      readonly type: 'stuck';
      /** The id of the state that declares `stuckAfterMs`. */
      readonly state: string;
      readonly count: number;
      readonly isAtLeast: boolean;
      readonly declaredMs: number;
      /** When the oldest instance entered the state. */
      readonly since: number;
    }
  | ({ readonly type: 'feed' } & FeedStatus)
  | { readonly type: 'schedule_paused'; readonly since: number }
  /** `patterns` names each pattern with its nodes. */
  | { readonly type: 'schedules_differ'; readonly patterns: string }
  | ({ readonly type: 'not_durable' | 'left_behind' } & KindWarning)
  /** `versions` names each version with its nodes. The nodes in `idle` get no entities. */
  | {
      readonly type: 'versions_differ';
      readonly versions: string;
      readonly idle: readonly string[];
    }
  /** `nodes` lack the feed, which other nodes declare. */
  | { readonly type: 'feeds_differ'; readonly feed: string; readonly nodes: readonly string[] }
  | { readonly type: 'long_states' | 'old_versions'; readonly count: number }
);

/**
 * Lists the findings machine by machine, the worst of each machine first. `unserved` adds the
 * unserved kinds that the caller has read directly from a store.
 */
export function machineFindingsIn(
  machines: readonly MachineTotal[],
  now: number,
  unserved: readonly Unserved[] = [],
): readonly MachineFinding[] {
  return [
    ...unservedOf(machines, unserved).map(
      (each): MachineFinding => ({ type: 'unserved', machine: `entity:${each.kind}`, ...each }),
    ),
    ...machines.flatMap((total) => ownFindingsOf(total, now, machines)),
  ];
}

/**
 * The findings of one machine, without the unserved kinds that its store also has. `machines` are
 * those of the cluster, among which a job's debounced kind is looked up.
 */
export function ownFindingsOf(
  total: MachineTotal,
  now: number,
  machines: readonly MachineTotal[] = [],
): readonly MachineFinding[] {
  const { machine, trouble, failing = [], countedAt = null } = total;
  const { halted = 0, unreadable = 0, causes = [], deadLetters = 0 } = trouble ?? {};
  const { late = 0, lateSince = null, oldVersions = null } = trouble ?? {};
  const causesOf = (isUnreadable: boolean) =>
    causes.filter((cause) => cause.isUnreadable === isUnreadable);
  const all: readonly MachineFinding[] = [
    ...((total.total === null && !total.isCounting) || countedAt !== null
      ? [{ type: 'uncounted', machine, countedAt } as const]
      : []),
    ...(trouble?.shortenings ?? []).map(
      (each) => ({ type: 'retention', machine, ...each }) as const,
    ),
    ...(total.removedStates ?? []).map(({ state, key }) => {
      const { count = 0, isCapped = false } = total.states[state] ?? {};
      return { type: 'removed_state', machine, state, key, count, isAtLeast: isCapped } as const;
    }),
    { type: 'halted', machine, count: halted, causes: causesOf(false) },
    { type: 'unreadable', machine, count: unreadable, causes: causesOf(true) },
    ...(trouble?.blockedKeys
      ? [{ type: 'blocked_keys', machine, ...trouble.blockedKeys } as const]
      : []),
    ...failedJobsIn(total, machines),
    { type: 'dead_letters', machine, count: deadLetters },
    ...failing.map((step) => ({ type: 'failed_attempts', machine, ...step }) as const),
    { type: 'late', machine, count: late, isAtLeast: late >= MAX_MESSAGES, since: lateSince },
    ...stuckIn(total),
    ...feedsOf(total)
      .filter((feed) => isLagging(feed, now))
      .map((feed) => ({ type: 'feed', machine, ...feed }) as const),
    ...scheduleFindingsOf(total),
    ...warningsOf(total),
    ...differencesOf(total),
    { type: 'long_states', machine, count: total.states[LONG_STATE]?.count ?? 0 },
    { type: 'old_versions', machine, count: oldVersions ?? 0 },
  ];
  return all.filter((finding) => !('count' in finding) || finding.count > 0);
}

/**
 * Reports failed jobs, but only for a kind with `mayFail: 'always'`. In other kinds, a failure is a
 * normal outcome, such as a declined card. The count comes from the store, so the finding lasts
 * until the jobs are retried or deleted.
 *
 * For a debounced kind, it counts the stale keys instead, because a failed job stays in the store
 * after its key has been repaired.
 */
function failedJobsIn(
  { machine, states, failedJobs = [], serving = [] }: MachineTotal,
  machines: readonly MachineTotal[],
): readonly MachineFinding[] {
  const keys = machines.find((other) => other.machine === machine + DEBOUNCED_SUFFIX);
  if (!keys && !serving.some(({ mayAlwaysFail }) => mayAlwaysFail)) return [];
  const [latest] = failedJobs.toSorted((a, b) => b.at - a.at);
  const { count = 0, isCapped = false } =
    (keys ? keys.states[STALE_STATE] : states[FAILED_STATE]) ?? {};
  const isDebounced = keys !== undefined;
  return [{ type: 'failed_jobs', machine, count, isAtLeast: isCapped, latest, isDebounced }];
}

/**
 * Whether a finding is a fault. Old versions and long state values are not, because such entities
 * work normally.
 */
export function isFault(type: MachineFinding['type']): boolean {
  return type !== 'old_versions' && type !== 'long_states';
}

/**
 * Whether work has stopped until somebody acts. Such a finding fails `doctor` even without
 * `--strict`, and its Prometheus alert, if it has one, is critical.
 */
export function isCritical(type: MachineFinding['type']): boolean {
  return ['halted', 'unreadable', 'removed_state', 'unserved', 'blocked_keys'].includes(type);
}

/**
 * Whether the finding fails `doctor --strict`. A paused schedule does not, because it is
 * deliberate. Nor do schedules that differ during a deploy, or failed jobs, which their kind
 * allows.
 */
export function failsStrictly(type: MachineFinding['type']): boolean {
  return (
    isFault(type) &&
    !isAboutCode(type) &&
    !['schedule_paused', 'schedules_differ', 'failed_jobs'].includes(type)
  );
}

/**
 * Whether a finding concerns the code that the nodes run. Such findings change no exit code, and
 * `ls` omits them.
 */
export function isAboutCode(type: MachineFinding['type']): boolean {
  return ['not_durable', 'left_behind', 'versions_differ', 'feeds_differ'].includes(type);
}

function warningsOf({ machine, serving = [] }: MachineTotal): readonly MachineFinding[] {
  return distinctWarnings(serving.flatMap(({ warnings }) => warnings)).map((warning) => {
    const type = warning.code === 'ENTITIES_LEFT_BEHIND' ? 'left_behind' : 'not_durable';
    return { type, machine, ...warning };
  });
}

function differencesOf({ machine, serving = [] }: MachineTotal): readonly MachineFinding[] {
  const found: MachineFinding[] = [];
  const groups = versionGroupsOf({ serving });
  const versions = groups.map(({ version, minorVersion, nodes }) => {
    const minor = minorVersion ? ` with minorVersion ${minorVersion}` : '';
    return `${version}${minor} on ${nodes.join(', ')}`;
  });
  const idle = groups.slice(1).flatMap(({ nodes }) => nodes);
  if (idle.length > 0)
    found.push({ type: 'versions_differ', machine, idle, versions: versions.join('; ') });
  for (const feed of new Set(serving.flatMap(({ feeds }) => feeds))) {
    const nodes = serving.filter(({ feeds }) => !feeds.includes(feed)).map(({ node }) => node);
    if (nodes.length > 0) found.push({ type: 'feeds_differ', machine, feed, nodes });
  }
  return found;
}

function scheduleFindingsOf({
  machine,
  trouble,
  schedules = {},
}: MachineTotal): readonly MachineFinding[] {
  const since = trouble?.schedule?.pausedSince ?? null;
  const patterns = Object.entries(schedules).map(
    ([text, nodes]) => `${text} on ${nodes.join(', ')}`,
  );
  return [
    ...(since === null ? [] : [{ type: 'schedule_paused', machine, since } as const]),
    ...(patterns.length > 1
      ? [{ type: 'schedules_differ', machine, patterns: patterns.join('; ') } as const]
      : []),
  ];
}

export interface FeedStatus extends FeedLag {
  /** While the handler fails: its latest error, if a running node has seen one. */
  readonly failure: Pick<FailingStep, 'at' | 'key' | 'error'> | null;
}

export function feedsOf({ trouble, failingFeeds = [] }: MachineTotal): readonly FeedStatus[] {
  return (trouble?.feeds ?? []).map((feed) => {
    const latest = feed.heldUp > 0 && failingFeeds.find(({ step }) => step === feed.name);
    const failure = latest ? { at: latest.at, key: latest.key, error: latest.error } : null;
    return { ...feed, failure };
  });
}

/**
 * Whether to report a feed: its handler is failing, or its oldest entry has waited for
 * `LAGGING_MS`.
 */
export function isLagging({ heldUp, since }: FeedLag, now: number): boolean {
  return heldUp > 0 || now - (since ?? now) >= LAGGING_MS;
}

function stuckIn(total: MachineTotal): readonly MachineFinding[] {
  const { machine, states } = total;
  return Object.entries(states).flatMap(([state, { stuck: count, declaredMs, oldest: since }]) => {
    if (declaredMs === undefined) return [];
    const facts = { state, count, isAtLeast: isAtLeast(total, state), declaredMs, since };
    return { type: 'stuck', machine, ...facts } as const;
  });
}
