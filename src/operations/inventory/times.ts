/** Converts the timestamps in other nodes' answers to the clock of this process. */
import type { FailingStep } from '../../inventory/failing-steps.ts';
import type { InstanceRow } from '../../inventory/instances.ts';
import type { MachineCounts } from '../../inventory/inventory.ts';
import type { StoredTotals, StoredTrouble } from '../../inventory/stored.ts';
import type { InstanceView, Invocation, PastTransition } from '../../inventory/view.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Clock } from '../../ports.ts';

/**
 * Changes of a clock offset below this are treated as variation in network latency. A larger change
 * means that a clock was set.
 */
const STEADY_MS = 500;

export class NodeTimes {
  readonly #clock: Clock;
  /**
   * The offset to add to each node's timestamps. It is kept stable, because the displayed age of a
   * state would otherwise jitter.
   */
  readonly #offsets = new Map<NodeId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the offset of a node's clock. `now` is the node's current time, as given in its answer.
   */
  offsetOf(node: NodeId, now: number): number {
    const offset = Math.round(this.#clock.wallNow() - now);
    const known = this.#offsets.get(node);
    if (known !== undefined && Math.abs(known - offset) < STEADY_MS) return known;
    this.#offsets.set(node, offset);
    return offset;
  }
}

function statesLater<T extends { readonly oldest: number }>(
  states: Readonly<Record<string, T>>,
  offset: number,
): Readonly<Record<string, T>> {
  const later = Object.entries(states).map(([id, state]) => [
    id,
    { ...state, oldest: state.oldest + offset },
  ]);
  return Object.fromEntries(later);
}

export function countsLater(counts: MachineCounts, offset: number): MachineCounts {
  const later = (each: FailingStep) => ({
    ...each,
    since: each.since + offset,
    at: each.at + offset,
  });
  const [failing, failingFeeds] = [counts.failing?.map(later), counts.failingFeeds?.map(later)];
  const states = statesLater(counts.states, offset);
  return {
    ...counts,
    states,
    ...(failing && { failing }),
    ...(failingFeeds && { failingFeeds }),
    ...(counts.failedJobs && { failedJobs: counts.failedJobs.map(later) }),
  };
}

export function totalsLater(totals: StoredTotals, offset: number): StoredTotals {
  const trouble = troubleLater(totals.trouble, offset);
  return { ...totals, trouble, states: statesLater(totals.states, offset) };
}

function troubleLater(trouble: StoredTrouble, offset: number): StoredTrouble {
  const later = (at: number | null) => (at === null ? null : at + offset);
  const feeds = trouble.feeds.map((feed) => ({ ...feed, since: later(feed.since) }));
  return { ...trouble, lateSince: later(trouble.lateSince), feeds };
}

export function rowLater<T extends InstanceRow>(row: T, offset: number): T {
  const due = row.due === null ? null : row.due + offset;
  return { ...row, since: row.since + offset, due };
}

export function viewLater(view: InstanceView, offset: number): InstanceView {
  const later = <T extends PastTransition>(step: T) => ({ ...step, at: step.at + offset });
  const history = view.history && { ...view.history, steps: view.history.steps.map(later) };
  const deferred = view.deferred?.map(({ event, at }) => ({ event, at: at + offset }));
  const notes = view.notes?.map((note) => ({ ...note, at: note.at + offset }));
  const states = Object.entries(view.states).map(([id, since]) => [id, since + offset]);
  return {
    ...rowLater(view, offset),
    states: Object.fromEntries(states),
    delays: view.delays.map(({ event, due }) => ({ event, due: due + offset })),
    invocations: view.invocations.map((each) => invocationLater(each, offset)),
    steps: view.steps.map(later),
    ...(history && { history }),
    ...(deferred && { deferred }),
    ...(notes && { notes }),
  };
}

function invocationLater(invocation: Invocation, offset: number): Invocation {
  const work = invocation.work?.map((each) => {
    return { ...each, retryAt: each.retryAt === null ? null : each.retryAt + offset };
  });
  return work ? { ...invocation, work } : invocation;
}
