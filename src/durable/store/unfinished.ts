/** Selects the keys for a scan of the records that skips finished entities. */
import { DURABLE, LISTS } from '../../limits/durable.ts';
import {
  type Dialect,
  finalStatesIn,
  type StateEnds,
  stateEnds,
  unfinishedKeys,
} from './search-sql.ts';

type Build = (to: Dialect) => string;

interface Queries {
  ends(build: Build): Promise<readonly StateEnds[]>;
  keys(build: Build): Promise<readonly string[]>;
}

/**
 * Yields the keys of a kind's unfinished entities in order, in groups of `DURABLE.scanRecords`.
 *
 * The keys come from the index on states, which is not in key order. So each statement has to read
 * and sort all unfinished entities, and returns many keys to make up for that cost. Paging in the
 * order of that index would be cheaper, but would miss an entity that changes its state meanwhile.
 */
export async function* unfinishedKeysOf(kind: string, queries: Queries) {
  const finalStates = finalStatesIn(await queries.ends((to) => stateEnds(kind, to)));
  for (let after: string | undefined = ''; after !== undefined;) {
    const from: string = after;
    const keys = await queries.keys((to) => unfinishedKeys(kind, finalStates, from, to));
    for (let at = 0; at < keys.length; at += DURABLE.scanRecords) {
      yield keys.slice(at, at + DURABLE.scanRecords);
    }
    after = keys[LISTS.unfinishedKeys - 1];
  }
}
