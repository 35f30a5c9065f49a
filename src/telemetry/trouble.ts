/** The trouble of the kinds that this node serves, as numbers of their whole stores. */
import { atMost } from '../durable/support/timers.ts';
import type { Inventory } from '../inventory/inventory.ts';
import type { StoredInstances, StoredTrouble } from '../inventory/stored.ts';
import type { Clock } from '../ports.ts';
import type { MetricName } from './catalog.ts';
import { below, type Report } from './machines.ts';

/** A slow store must not hold up the other metrics: Prometheus gives a scrape 10 s. */
const WAIT_MS = 3_000;

interface Counted {
  readonly entity: string;
  /** Null before the first answer of the store. After a failure it has the last one. */
  readonly trouble: StoredTrouble | null;
  /** By state. */
  readonly stuck: readonly (readonly [string, number])[];
  /** The last count has failed or has yet to end, or the node serves the kind no more. */
  readonly isUncounted: boolean;
  /** The date of `trouble`. */
  readonly at: number;
}

type Read = (counted: Counted, report: Report) => void;

function byKind(field: 'halted' | 'unreadable' | 'deadLetters' | 'late' | 'oldVersions'): Read {
  return ({ entity, trouble }, report) => {
    const count = trouble?.[field] ?? null;
    if (count !== null) report(count, { entity });
  };
}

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

/** The other kinds of a store report the same number, which a gauge takes once. */
const unserved: Read = ({ entity, trouble }, report) => {
  if (trouble) report(0, { entity });
  // Messages without entities have at least one receiver, and must raise the alert, too.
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
    // The SDK keeps the series of a drained node, where a 0 would pass for a count of the store.
    if (stored === undefined) return unknown;
    const before = this.#counted.get(stored);
    await atMost(this.#clock, WAIT_MS, this.#count(machine, entity, stored));
    const counted = this.#counted.get(stored);
    if (counted && counted !== before) return counted;
    // Zeros would end the alerts just when the true numbers are unknown.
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
