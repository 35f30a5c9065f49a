/**
 * Enforces the option `groupRate` of a `limit()`, using the limit's shared row in the store (the
 * ledger).
 *
 * A granted permit is reserved for its group until its node stops reporting the reservation, or is
 * removed from the ledger as dead. The permit is then logged as a started attempt, even if it went
 * unused. So a node needs no counter of starts for each group, and a lost or repeated write cannot
 * let a group exceed its rate.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { Rate } from '../machine/limit.ts';
import { type Ledger, merged, type Report, type Starts, type StoreTime } from './ledger-state.ts';
import { logStarts, rateRoom } from './rate-log.ts';

const NO_LIMIT = Number.POSITIVE_INFINITY;

export class GroupRates {
  readonly #rates: readonly Rate[];
  readonly #logs: Map<string, Starts>;
  readonly #reserved: Map<string, number>;
  /** The groups that have starts or reserved permits. Their number bounds the ledger's size. */
  readonly #rated: Set<string>;
  /**
   * The groups that get no permits for now, so that their logged starts expire. That makes room in
   * the ledger for other groups.
   */
  readonly #draining = new Set<string>();
  readonly #now: number;

  /**
   * `members` are the nodes' entries in the ledger. They may be newer than the logs of starts in
   * `groupStarts`.
   */
  constructor(
    { groupStarts = [] }: Pick<Ledger, 'groupStarts'>,
    members: readonly Pick<Report, 'rules' | 'reservedBy'>[],
    now: number,
  ) {
    this.#rates = ratesOf(members);
    this.#logs = new Map(groupStarts);
    this.#reserved = merged(members.flatMap(({ reservedBy = [] }) => reservedBy));
    this.#rated = new Set([...this.#logs.keys(), ...this.#reserved.keys()]);
    this.#now = now;
  }

  /**
   * Returns the state after the nodes' entries in the ledger `old` have been replaced by `members`.
   * Each reservation that has disappeared is logged as a start.
   */
  static after(old: Ledger, members: readonly Report[], time: StoreTime): GroupRates {
    const started = merged(
      old.members.flatMap(({ id, reservedBy = [] }) => {
        const left = new Map(members.find((member) => member.id === id)?.reservedBy);
        return reservedBy.flatMap(([group, count]) => [
          [group, Math.max(0, count - (left.get(group) ?? 0))] as const,
        ]);
      }),
    );
    const logs = new Map(old.groupStarts);
    const rates = ratesOf(members);
    const groupStarts = [...new Set([...logs.keys(), ...started.keys()])]
      .map(
        (group) =>
          [group, logStarts(logs.get(group) ?? [], started.get(group) ?? 0, rates, time)] as const,
      )
      .filter(([, starts]) => starts.length > 0);
    return new GroupRates({ groupStarts }, members, time.earliest);
  }

  get stored(): Pick<Ledger, 'groupStarts'> {
    return this.#logs.size === 0 ? {} : { groupStarts: [...this.#logs] };
  }

  /** Whether the group has used up its own rate. */
  isFull(group: string): boolean {
    return this.#roomOf(group).room <= (this.#reserved.get(group) ?? 0);
  }

  /** Reserves a start for the group. Returns false if it has to wait. */
  take(group: string): boolean {
    if (this.#rates.length === 0) return true;
    if (this.isFull(group) || this.#draining.has(group)) return false;
    if (this.#isCrowdedOut(group)) {
      this.#drainOne();
      return false;
    }
    this.#reserved.set(group, (this.#reserved.get(group) ?? 0) + 1);
    this.#rated.add(group);
    return true;
  }

  /**
   * The time until a rate may let one of the waiting `groups` start another attempt. It is infinite
   * if no rate holds any of them back.
   */
  waitMs(groups: readonly string[]): number {
    if (this.#rates.length === 0) return NO_LIMIT;
    const full = groups.filter((group) => this.isFull(group));
    const watched = groups.some((group) => this.#isCrowdedOut(group)) ? [...this.#rated] : full;
    return Math.min(...watched.map((group) => this.#roomOf(group).waitMs));
  }

  #isCrowdedOut(group: string): boolean {
    return this.#rated.size >= PERMITS.maxRatedGroups && !this.#rated.has(group);
  }

  /**
   * Stops granting permits to the group whose log of starts expires first, to make room for a new
   * group. The ledger tracks only `maxRatedGroups` groups. Busy groups would otherwise keep their
   * entries forever, and a further group would starve.
   */
  #drainOne(): void {
    let first: { readonly group: string; readonly at: number } | undefined;
    for (const [group, starts] of this.#logs) {
      if (this.#reserved.has(group) || this.#draining.has(group)) continue;
      const at = starts.at(-1)?.[0] ?? 0;
      if (first === undefined || at < first.at) first = { group, at };
    }
    if (first) this.#draining.add(first.group);
  }

  #roomOf(group: string) {
    return rateRoom(this.#logs.get(group) ?? [], this.#rates, this.#now);
  }
}

function ratesOf(members: readonly Pick<Report, 'rules'>[]): readonly Rate[] {
  return members.flatMap(({ rules }) => rules.flatMap(({ groupRate }) => groupRate ?? []));
}
