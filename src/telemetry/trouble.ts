/**
 * Gauges for the problems of the kinds that this node serves, such as halted entities. They are
 * counted in the store, and so cover the entities of all nodes.
 */

import type { Inventory } from '../inventory/inventory.ts';
import type { StoredInstances, StoredTrouble } from '../inventory/stored.ts';
import type { Clock } from '../ports.ts';
import { atMost } from '../support/timers.ts';
import type { MetricName } from './catalog.ts';
import { below, type Report } from './machines.ts';

/**
 * How long to wait for the store. A slow store must not hold up the other metrics, because
 * Prometheus aborts a scrape after 10 s.
 */
const WAIT_MS = 3_000;

interface Counted {
  readonly entity: string;
  /**
   * Null until the store has first answered. If a later count fails, this keeps the last answer.
   */
  readonly trouble: StoredTrouble | null;
  /** The number of stuck entities in each state. */
  readonly stuck: readonly (readonly [string, number])[];
  /**
   * True if the last count has failed or is still running, or if the node has stopped serving the
   * kind.
   */
  readonly isUncounted: boolean;
  /** When `trouble` was counted. */
  readonly at: number;
}

type Read = (counted: Counted, report: Report) => void;

function byKind(field: 'halted' | 'unreadable' | 'deadLetters' | 'late' | 'oldVersions'): Read {
  return ({ entity, trouble }, report) => {
    const count = trouble?.[field] ?? null;
    if (count !== null) report(count, { entity });
  };
}

const blockedKeys: Read = ({ entity, trouble }, report) => {
  if (trouble?.blockedKeys) report(trouble.blockedKeys.count, { entity });
};

const stuckByState: Read = ({ entity, stuck }, report) => {
  for (const [state, count] of stuck) report(count, { entity, state });
};

const waitingByFeed: Read = ({ entity, trouble }, report) => {
  for (const { name, waiting } of trouble?.feeds ?? []) report(waiting, { entity, feed: name });
};

const lagByFeed: Read = ({ entity, trouble, at }, report) => {
  for (const { name, since } of trouble?.feeds ?? []) {
    report(Math.max(0, at - (since ?? at)) / 1_000, { entity, feed: name });
  }
};

/**
 * Every served kind of a store reports the same unserved kinds. The duplicates do no harm, because
 * a gauge keeps one value for each series.
 */
const unserved: Read = ({ entity, trouble }, report) => {
  if (trouble) report(0, { entity });
  // A kind with waiting messages but no entities is reported as 1, so that it raises the alert too.
  for (const { kind, count } of trouble?.unserved ?? [])
    report(Math.max(1, count), { entity: kind });
};

const uncounted: Read = ({ entity, isUncounted }, report) =>
  report(Number(isUncounted), { entity });

/** Each gauge, and its values for one kind. */
export const TROUBLE_GAUGES: readonly (readonly [MetricName, Read])[] = [
  ['chartmesh.entity.halted', byKind('halted')],
  ['chartmesh.entity.unreadable', byKind('unreadable')],
  ['chartmesh.entity.dead_letters', byKind('deadLetters')],
  ['chartmesh.entity.late', byKind('late')],
  ['chartmesh.entity.outdated', byKind('oldVersions')],
  ['chartmesh.entity.stuck', stuckByState],
  ['chartmesh.queue.blocked', blockedKeys],
  ['chartmesh.feed.waiting', waitingByFeed],
  ['chartmesh.feed.lag', lagByFeed],
  ['chartmesh.entity.unserved', unserved],
  ['chartmesh.entity.uncounted', uncounted],
];

/** Asks the stores once for all gauges of a collection. */
export class TroubleWatch {
  readonly #inventory: Inventory;
  readonly #clock: Clock;
  readonly #counted = new WeakMap<StoredInstances, Counted>();
  /** Each kind that this node has served at some collection. */
  readonly #machines = new Set<string>();
  #reading: Promise<readonly Counted[]> | null = null;

  constructor(inventory: Inventory, clock: Clock) {
    this.#inventory = inventory;
    this.#clock = clock;
  }

  read(): Promise<readonly Counted[]> {
    for (const machine of this.#inventory.stored.keys()) this.#machines.add(machine);
    this.#reading ??= Promise.all([...this.#machines].map((each) => this.#readKind(each))).finally(
      () => {
        this.#reading = null;
      },
    );
    return this.#reading;
  }

  async #readKind(machine: string): Promise<Counted> {
    const entity = machine.slice(machine.indexOf(':') + 1);
    const unknown = { entity, trouble: null, stuck: [], at: 0, isUncounted: true };
    const stored = this.#inventory.stored.get(machine);
    // Mark a kind that this node has stopped serving as uncounted. The SDK keeps exporting its
    // series, and their zeros could be mistaken for real counts.
    if (stored === undefined) return unknown;
    const before = this.#counted.get(stored);
    await atMost(this.#clock, WAIT_MS, this.#count(machine, entity, stored));
    const counted = this.#counted.get(stored);
    if (counted && counted !== before) return counted;
    // Keep the previous values, because zeros would clear the alerts just when the true numbers are
    // unknown.
    return { ...unknown, ...before, isUncounted: true };
  }

  async #count(machine: string, entity: string, stored: StoredInstances): Promise<void> {
    const [trouble, overdue] = await Promise.all([stored.trouble(), stored.overdue()]);
    const root = this.#inventory.chart(machine)?.id ?? '';
    const stuck = Object.entries(overdue).map(([id, count]) => [below(root, id), count] as const);
    const at = this.#clock.wallNow();
    this.#counted.set(stored, { entity, trouble, stuck, isUncounted: false, at });
  }
}
