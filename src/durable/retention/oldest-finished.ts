/** Searches the finished entities of a kind by age, with a bounded cost for each statement. */
import type { StoreSession } from '../store/entity-store.ts';
import type { FoundRow, SinceSearch } from '../store/search.ts';
import type { RetainedKind } from './announced.ts';

/** The maximum number of rows that one statement returns. */
const PAGE = 500;
/** The column `state` of the rows that deleted entities leave behind. */
const TOMBSTONE = 'forgotten';
/**
 * How many pages without a finished entity `oldestFinished` reads before it gives up, and returns
 * only a lower bound for the time.
 */
const MAX_PAGES = 20;
/**
 * A stored deletion deadline may be this much later than the retention implies, because an entity
 * is kept while a caller still waits for it.
 */
const SLACK_MS = 60_000;

export interface AgePage {
  /** The next entities of any status. */
  readonly page: readonly FoundRow[];
  /** The finished ones among them, which had finished by the cutoff. */
  readonly finished: readonly FoundRow[];
  /** The position after which the next page starts; null if no entity was old enough. */
  readonly last: FoundRow | null;
  /** Whether more entities may have entered their state by the cutoff. */
  readonly hasMore: boolean;
}

/**
 * Reads the next page of entities in the order in which they entered their state, and finds those
 * that had finished by `cutoff`. It reads a page of any status first, and searches for finished
 * entities only within that range. A search by status alone would read all old active entities
 * again for each page.
 */
export async function pageByAge(
  store: Pick<StoreSession, 'find'>,
  kind: Pick<RetainedKind, 'name' | 'statePaths'>,
  after: SinceSearch['after'],
  cutoff: number,
): Promise<AgePage> {
  const find = async (status: 'done' | null, before: number | null) => {
    const { rows = [] } = await store.find({
      kind: kind.name,
      order: 'since',
      // Skip the rows that deleted entities leave behind, or the store would read each one only to
      // discard it.
      skippedStates: kind.statePaths.includes(TOMBSTONE) ? [] : [TOMBSTONE],
      skippedSorts: [],
      fields: [],
      text: '',
      status,
      before,
      after,
      limit: PAGE,
    });
    return rows;
  };
  const page = await find(null, null);
  const old = page.filter(({ since }) => since <= cutoff);
  const last = old.at(-1);
  if (!last) return { page, finished: [], last: null, hasMore: false };
  const finished = await find('done', Math.floor(last.since) + 1);
  return { page, finished, last: finished[PAGE - 1] ?? last, hasMore: old.length === PAGE };
}

export interface OldestFinished {
  /** No entity finished earlier than this, in milliseconds since 1970. */
  readonly at: number;
  /**
   * Whether the stored deletion deadlines of the oldest finished entities match the retention. It
   * is false if one of them has no deadline, or a later one. It is null if the search has ended
   * before it reached a finished entity.
   */
  readonly doAgree: boolean | null;
}

/**
 * Whether a finished entity has a stored deletion deadline that is at most `keepMs` (plus some
 * slack) after it finished.
 */
export function hasDeadlineWithin(
  { since, due }: Pick<FoundRow, 'since' | 'due'>,
  keepMs: number,
): boolean {
  return due !== null && due <= since + keepMs + SLACK_MS;
}

/**
 * Finds when the kind's oldest finished entity finished, and whether the stored deadlines match
 * `keepMs`. Returns null if the kind has no finished entity.
 */
export async function oldestFinished(
  store: Pick<StoreSession, 'find'>,
  kind: RetainedKind,
  keepMs: number,
  now: number,
): Promise<OldestFinished | null> {
  const agrees = (row: FoundRow) => hasDeadlineWithin(row, keepMs);
  let after: FoundRow | null = null;
  for (let pages = 0; pages < MAX_PAGES; pages += 1) {
    const { finished, last, hasMore }: AgePage = await pageByAge(store, kind, after, now);
    const rows = finished.filter(({ key }) => !kind.keepAwake.has(key));
    if (rows[0]) return { at: rows[0].since, doAgree: rows.every(agrees) };
    if (!hasMore) return null;
    after = last;
  }
  return { at: after?.since ?? now, doAgree: null };
}
