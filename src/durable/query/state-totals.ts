/**
 * Counts a kind's entities by their state after migration, so that the counts agree with `list`.
 *
 * The store counts entities by stored state name, regardless of machine version. That is enough
 * unless a migration has reused a name, as when version 2 renames `open` to `draft` and adds a new
 * `open`. Entities with such a name are counted separately for each version, with a search.
 */
import type { StateValue } from 'xstate';
import { LISTS } from '../../limits/durable.ts';
import { pause } from '../../support/timers.ts';
import { isExcused } from '../record/due-times.ts';
import type { KindTotals, StateTotal } from '../store/entity-store.ts';
import { type Conditions, type SinceSearch, stateGroupId } from '../store/search.ts';
import type { StuckCount, StuckQuery } from '../store/statistics.ts';
import type { ListHost } from './listing.ts';
import { search } from './search-plan.ts';
import {
  currentValueOf,
  hasState,
  positionOf,
  type StateSource,
  valueIn,
} from './stored-states.ts';

interface MigratedTotal extends StateTotal {
  /** The state after migration to the current machine. The field `state` has it as stored. */
  readonly value: StateValue;
}

export interface MigratedTotals extends KindTotals {
  /** Several totals may have the same `value`. */
  readonly states: readonly MigratedTotal[];
}

type StuckRule = Omit<StuckQuery, 'kind' | 'states'>;
type StateTest = (value: StateValue) => boolean;

export class StateTotals {
  readonly #kind: StateSource;
  readonly #host: Pick<ListHost, 'store' | 'clock'>;
  readonly #mayHaveOlder: () => Promise<boolean>;
  /** The current machine version, and each version that has an entry in the option `migrate`. */
  readonly #versions: readonly number[];

  /** `mayHaveOlder` resolves to false if no record has an earlier machine version. */
  constructor(
    kind: StateSource,
    host: Pick<ListHost, 'store' | 'clock'>,
    mayHaveOlder: () => Promise<boolean>,
  ) {
    this.#kind = kind;
    this.#host = host;
    this.#mayHaveOlder = mayHaveOlder;
    this.#versions = [kind.version, ...Object.keys(kind.migrations).map(Number)];
  }

  /** @throws StoreError */
  async count(): Promise<MigratedTotals> {
    const { states: stored, halted } = await this.#host.store.count(
      this.#kind.name,
      !hasState(this.#kind, 'forgotten'),
    );
    const names = stored.map(({ state }) => state);
    const states: MigratedTotal[] = [];
    for (const total of stored) {
      const value = await this.#onlyValueOf(total.state);
      if (value === null) states.push(...(await this.#countByVersion(total.state, names)));
      else states.push({ ...total, value });
    }
    return { states, halted };
  }

  /**
   * Counts the stuck entities (those that have been in one state for too long) whose state after
   * migration passes `isWanted`.
   *
   * @throws StoreError
   */
  async stuck(isWanted: StateTest, rule: StuckRule): Promise<StuckCount> {
    const { store } = this.#host;
    const kind = this.#kind.name;
    const names = await store.states(kind);
    const states: string[] = [];
    const counts: StuckCount[] = [];
    for (const state of names) {
      const value = await this.#onlyValueOf(state);
      if (value === null) counts.push(await this.#stuckByVersion(state, names, isWanted, rule));
      else if (isWanted(value) && !this.#isFinal(value)) states.push(state);
    }
    if (states.length > 0) counts.push(await store.stays({ ...rule, kind, states }));
    return {
      count: counts.reduce((sum, { count }) => sum + count, 0),
      isCut: counts.some(({ isCut }) => isCut),
    };
  }

  /**
   * Translates a stored state name to a state of the current machine. Returns null if the result
   * depends on which machine version wrote the record.
   */
  async #onlyValueOf(state: string): Promise<StateValue | null> {
    const among = (versions: readonly number[]) => {
      const values = versions.flatMap((each) => currentValueOf(this.#kind, state, each) ?? []);
      const isAmbiguous = new Set(values.map((value) => JSON.stringify(value))).size > 1;
      return isAmbiguous ? null : (values[0] ?? valueIn(state));
    };
    const value = among(this.#versions);
    if (value !== null || (await this.#mayHaveOlder())) return value;
    // No record has an older version, so ignore those versions. A migration often stays in the code
    // after all records are migrated, and should not force the slower count by version.
    return among(this.#versions.filter((version) => version >= this.#kind.version));
  }

  #isFinal(value: StateValue): boolean {
    const state = typeof value === 'string' ? value : JSON.stringify(value);
    return positionOf(this.#kind, state, this.#kind.version).isFinal;
  }

  #valueOf(state: string, version: number): StateValue {
    return currentValueOf(this.#kind, state, version) ?? valueIn(state);
  }

  async #countByVersion(state: string, names: readonly string[]): Promise<MigratedTotal[]> {
    const { totals } = await search(this.#host, this.#conditions(state, names, []), '', null);
    const counts = new Map<number, number>();
    for (const { state: found, version, count } of totals) {
      if (found === state) counts.set(version, (counts.get(version) ?? 0) + count);
    }
    const states: MigratedTotal[] = [];
    for (const [version, count] of counts) {
      const others = [...counts.keys()].filter((other) => other !== version);
      const [oldest] = await this.#oldest(this.#conditions(state, names, others), null, 1);
      if (oldest) {
        states.push({ state, count, since: oldest.since, value: this.#valueOf(state, version) });
      }
    }
    return states;
  }

  /**
   * Counts the entities that have been in the stored state `state` for too long, when that name
   * means different states in different machine versions. The store's query for this count
   * (`stays`) cannot filter by version, so this method reads the rows and applies the same rule.
   */
  async #stuckByVersion(
    state: string,
    names: readonly string[],
    isWanted: StateTest,
    { before, maxRows }: StuckRule,
  ): Promise<StuckCount> {
    const others = this.#versions.filter((version) => !isWanted(this.#valueOf(state, version)));
    if (others.length === this.#versions.length) return { count: 0, isCut: false };
    const conditions = {
      ...this.#conditions(state, names, others),
      status: 'active',
      before: Math.ceil(before),
    } as const;
    // The search may also return rows of machine versions that are not in `#versions`. Those
    // versions have no migration, so such a row counts only if its unmigrated state is wanted.
    const takesUnknown = isWanted(valueIn(state));
    let count = 0;
    let after: SinceSearch['after'] = null;
    for (let seen = 0; seen < maxRows; seen += LISTS.maxPageItems) {
      const rows = await this.#oldest(conditions, after, LISTS.maxPageItems);
      for (const { state: found, version, due } of rows) {
        if (found !== state || !(takesUnknown || this.#versions.includes(version))) continue;
        if (!isExcused(due, before)) count += 1;
      }
      after = rows[LISTS.maxPageItems - 1] ?? null;
      if (after === null) break;
      // SQLite is synchronous. Yield, so that the entities of this node can run.
      await pause(this.#host.clock, 0);
    }
    return { count, isCut: after !== null };
  }

  /**
   * The search conditions for entities whose stored state is `state`, except those of the `skipped`
   * machine versions. `names` lists all of the kind's stored states.
   */
  #conditions(state: string, names: readonly string[], skipped: readonly number[]): Conditions {
    return {
      kind: this.#kind.name,
      skippedStates: names.filter((name) => name !== state),
      skippedSorts: skipped.flatMap((version) =>
        [false, true].map((isOld) => stateGroupId({ state, version, isOld })),
      ),
      fields: [],
      status: null,
      before: null,
    };
  }

  async #oldest(conditions: Conditions, after: SinceSearch['after'], limit: number) {
    const search = { ...conditions, order: 'since', text: '', after, limit } as const;
    return (await this.#host.store.find(search)).rows ?? [];
  }
}
