/**
 * Caches the stores' counts of all kinds. Every view needs them, so the larger a kind is, the
 * longer its counts are kept.
 */
import { isStored } from '../../inventory/machine-id.ts';
import type { StoredTotals } from '../../inventory/stored.ts';
import type { InventoryReader } from '../../operations/inventory/reader.ts';
import { storeOf, withStored } from '../../operations/inventory/totals.ts';
import type { Clock } from '../../ports.ts';
import type { MachineTotal } from '../problems/source.ts';
import { CountProgress } from './count-progress.ts';
import { LastKnown } from './last-known.ts';

/**
 * A count reads one index entry for each entity. Caching it this long per entity limits a kind to
 * 200 entries a second.
 */
const KEEP_MS_PER_ENTITY = 5;
const MAX_KEEP_MS = 15_000;
/**
 * While a user has a kind's page open, its counts are refreshed this many times as often, because
 * its chart shows them.
 */
const OPEN_FACTOR = 3;
/** A kind counts as open for this long after a poll of its view. */
const OPEN_MS = 3_000;
/** A count takes several round trips, and a slow store seconds for each. */
const IN_BACKGROUND = { timeoutMs: 30_000 };
/** At this age a count is late, even if it only waits behind those of other kinds. */
const MAX_AGE_MS = 45_000;

interface Counted {
  readonly totals: LastKnown<StoredTotals>;
  openUntil: number;
}

export class StoredCounts {
  readonly #reader: Pick<InventoryReader, 'stored'>;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, Counted>();
  /** By the id of the store. */
  readonly #progress = new Map<string, CountProgress>();

  constructor(reader: Pick<InventoryReader, 'stored'>, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
  }

  /** Adds the counts of their stores to the machines that the nodes run now. Never rejects. */
  addTo(machines: readonly MachineTotal[]): Promise<readonly MachineTotal[]> {
    for (const known of this.#kinds.keys()) {
      if (machines.every(({ machine }) => machine !== known)) this.#kinds.delete(known);
    }
    return Promise.all(machines.map((each) => (isStored(each.machine) ? this.#count(each) : each)));
  }

  noteOpen(machine: string): void {
    const counted = this.#kinds.get(machine);
    if (counted) counted.openUntil = this.#clock.now() + OPEN_MS;
  }

  expire(): void {
    for (const { totals } of this.#kinds.values()) totals.expire();
  }

  async #count(running: MachineTotal): Promise<MachineTotal> {
    const clock = this.#clock;
    const counted = this.#kinds.get(running.machine) ?? {
      totals: new LastKnown<StoredTotals>(clock),
      openUntil: Number.NEGATIVE_INFINITY,
    };
    this.#kinds.set(running.machine, counted);
    const progress = this.#progress.get(storeOf(running)) ?? new CountProgress(clock);
    this.#progress.set(storeOf(running), progress);
    const factor = clock.now() < counted.openUntil ? OPEN_FACTOR : 1;
    const known = await counted.totals.get(
      () => progress.track(this.#reader.stored(running, IN_BACKGROUND)),
      ({ total }) => Math.min(total * KEEP_MS_PER_ENTITY, MAX_KEEP_MS) / factor,
    );
    const total = withStored(running, known?.value ?? null);
    const { hasFailed, ageMs } = counted.totals;
    if (!progress.isSlow && !hasFailed && ageMs < MAX_AGE_MS)
      return known ? total : { ...total, isCounting: true };
    return known?.isLate ? { ...total, countedAt: known.at } : total;
  }
}
