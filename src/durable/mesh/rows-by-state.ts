/** A page of the entities in some states, for `ls` and for the commands that act on many. */
import { readOf } from '../entity/read-of.ts';
import { isCut } from '../lists/stored-states.ts';
import { EnvelopeCodec } from '../record/envelope.ts';
import type { EntityQuery, EntityRow, StoreSession } from '../store/entity-store.ts';

type RowStore = Pick<StoreSession, 'list' | 'read' | 'states'>;

export interface RowPage {
  /** Each row has the whole state. A page may have few rows or none, also before the last page. */
  readonly rows: readonly EntityRow[];
  /** Null on the last page. */
  readonly last: EntityRow | null;
}

/**
 * `testFor` gets the states that the store has, and says which are wanted; null: all. Entities may
 * enter further states before their rows are read. So the store leaves out only the states that are
 * known to be unwanted, and each row is judged by itself.
 */
export async function rowsByState(
  store: RowStore,
  query: Omit<EntityQuery, 'states' | 'except'>,
  testFor: ((stored: readonly string[]) => (state: string) => boolean) | null,
): Promise<RowPage> {
  const { kind, isHalted, limit } = query;
  const stored = testFor ? await store.states(kind) : [];
  const isWanted = testFor?.(stored) ?? (() => true);
  const except = stored.filter((state) => !isCut(state) && !isWanted(state));
  // Halted entities have an index of their own.
  const found = await store.list(isHalted && !testFor ? query : { ...query, except });
  const rows = await Promise.all(
    found.map((row) => (isCut(row.state) ? withWholeState(store, kind, row) : row)),
  );
  const last = found.length === limit ? (found.at(-1) ?? null) : null;
  return { rows: rows.filter(({ state }) => isWanted(state)), last };
}

async function withWholeState(store: RowStore, kind: string, row: EntityRow): Promise<EntityRow> {
  const { body } = await store.read(readOf(kind, row.key));
  try {
    return body ? { ...row, state: new EnvelopeCodec().read(body).state } : row;
  } catch {
    // An unreadable record is listed with what its columns say.
    return row;
  }
}
