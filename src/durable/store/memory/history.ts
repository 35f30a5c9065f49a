import { DURABLE } from '../../../limits/durable.ts';
import { SortedSet } from '../../../support/sorted-set.ts';
import { compareStrings } from '../comparators.ts';
import type { HistoryQuery, HistoryRow } from '../entity-store.ts';
import { firstRows } from '../first-rows.ts';
import type { CleanTally, RetentionRow } from '../retention-session.ts';

interface Owner {
  readonly kind: string;
  readonly key: string;
  readonly born: number;
}

type Transition = HistoryRow & Owner;

function byOwner(a: Owner, b: Owner): number {
  return compareStrings(a.kind, b.kind) || compareStrings(a.key, b.key) || a.born - b.born;
}

function bySeq(a: Transition, b: Transition): number {
  return byOwner(a, b) || a.seq - b.seq;
}

/** The transition history of all entities of one cluster. */
export class History {
  readonly #bySeq = new SortedSet<Transition>(bySeq);
  readonly #byTime = new SortedSet<Transition>(
    (a, b) => compareStrings(a.kind, b.kind) || a.at - b.at || bySeq(a, b),
  );
  /** The retention period in ms, by kind. */
  readonly #retentionMs = new Map<string, number>();

  add(kind: string, key: string, born: number, { seq, at, body }: HistoryRow): void {
    const row = { kind, key, born, seq, at, body: Uint8Array.from(body) };
    const present = this.#bySeq.first((each) => bySeq(each, row) >= 0);
    if (present && bySeq(present, row) === 0) this.#remove([present]);
    this.#bySeq.add(row);
    this.#byTime.add(row);
  }

  read(query: HistoryQuery, born: number): readonly HistoryRow[] {
    const { kind, key, after, since, limit, maxBytes, descending } = query;
    const compare = (row: Transition) => byOwner(row, { kind, key, born });
    const isReached = (row: Transition) =>
      compare(row) === 0 ? (descending || row.seq > after) && row.at >= since : compare(row) > 0;
    const isOlder = (row: Transition) => compare(row) === 0 && row.seq < after;
    const rows = descending
      ? this.#bySeq.range(isReached, isOlder, Infinity).slice(-limit).reverse()
      : this.#bySeq.range(isReached, (row) => compare(row) === 0, limit);
    const sized = rows.map((row) => ({ ...row, bytes: row.body.length }));
    const page = firstRows(sized, limit, maxBytes).rows;
    return page.map(({ seq, at, body }) => ({ seq, at, body: body.slice() }));
  }

  keep(kind: string, keepMs: number): void {
    this.#retentionMs.set(kind, keepMs);
  }

  retentionOf(kind: string): Pick<RetentionRow, 'historyMs' | 'oldestEntryAt'> {
    const oldest = this.#byTime.first((row) => compareStrings(row.kind, kind) >= 0);
    return {
      historyMs: this.#retentionMs.get(kind) ?? null,
      oldestEntryAt: oldest?.kind === kind ? oldest.at : null,
    };
  }

  /**
   * Deletes up to `limit` history rows of a key, and returns how many it deleted. If a new entity
   * has since been created with the same key, `spared` is its generation, and its rows are kept.
   */
  erase(kind: string, key: string, spared: number | null, limit: number): number {
    const between = (first: number, last: number, most: number) => {
      const isReached = (row: Transition) => byOwner(row, { kind, key, born: first }) >= 0;
      const isWithin = (row: Transition) => byOwner(row, { kind, key, born: last }) <= 0;
      return this.#remove(this.#bySeq.range(isReached, isWithin, most));
    };
    const before = between(0, (spared ?? -1) - 1, limit);
    return before + between((spared ?? -1) + 1, Number.MAX_SAFE_INTEGER, limit - before);
  }

  /** Removes rows that are past their retention period, and returns their number. */
  clean(now: number, tally?: CleanTally): number {
    let left: number = DURABLE.maxCleaned;
    for (const [kind, keepMs] of this.#retentionMs) {
      const isReached = (row: Transition) => compareStrings(row.kind, kind) >= 0;
      const isOld = (row: Transition) => row.kind === kind && row.at < Math.floor(now) - keepMs;
      const count = this.#remove(this.#byTime.range(isReached, isOld, left));
      tally?.(kind, 'history', count);
      left -= count;
    }
    return DURABLE.maxCleaned - left;
  }

  #remove(rows: readonly Transition[]): number {
    for (const row of rows) {
      this.#bySeq.delete(row);
      this.#byTime.delete(row);
    }
    return rows.length;
  }
}
