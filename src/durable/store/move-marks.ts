/**
 * Move marks: the rows that `chartmesh move` writes for a kind in both the source and the target
 * database. While a kind has a mark in a database, no node can claim its shards there, and no feed
 * handler can take its entries. A mark is a row of `chartmesh_history` whose `kind` is `/`, like
 * the row with the environment's name, so it needs no new table.
 */
import { StoreSetupError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';

export const MARK_PREFIX = 'move/';

/**
 * The name under which the target database keeps a kind's mark after the move has finished. No kind
 * can have such a name, so this mark blocks nothing. It only records that the kind was moved here.
 */
export const originOf = (kind: string) => `/${kind}`;

export const wasMovedHere = (marks: ReadonlyMap<string, MoveMark>, kind: string) =>
  marks.has(originOf(kind));

export interface MoveMark {
  /**
   * - `copying`: this is the source, and still has all rows.
   * - `deleting`: the target has all rows, so the move can no longer be cancelled.
   * - `moved`: the kind is in the other database.
   * - `arriving`: this is the target of an unfinished move.
   */
  readonly state: 'copying' | 'deleting' | 'moved' | 'arriving';
  /** Identifies the move, which may take several runs of the command. */
  readonly id: string;
  /** The other database: its store id, and a name to show in messages. */
  readonly other: { readonly id: string; readonly label: string };
  /**
   * The highest inbox id that the move has given to a waiting message in the target. It is set
   * before the source deletes its first row. The source keeps a copy, which shows whether the
   * target has lost commits since. Release 0.3.0 does not keep that copy.
   */
  readonly lastId?: number;
}

/** A store session that can read move marks. The memory store has no marks. */
export interface MoveSession {
  /** The marks of the cluster, by kind. */
  moveMarks(): Promise<ReadonlyMap<string, MoveMark>>;
}

export function hasMoveMarks(session: object): session is MoveSession {
  return Reflect.has(session, 'moveMarks');
}

/** SQL condition: the kind has no mark. The arguments are SQL expressions. */
export const isUnmoved = (
  cluster: string,
  kind: string,
  table = 'chartmesh_history',
) => `not exists (
  select 1 from ${table} m
  where m.cluster = ${cluster} and m.kind = '/' and m.key = '${MARK_PREFIX}' || ${kind})`;

/** Selects the `kind` and the JSON `mark` of each mark. `text` is SQL for `body` as a string. */
export const marksSql = (cluster: string, text: string) => `
select substr(key, ${MARK_PREFIX.length + 1}) as kind, ${text} as mark from chartmesh_history
where cluster = ${cluster} and kind = '/' and key like '${MARK_PREFIX}%'`;

/**
 * Builds the error for a node that tries to serve a kind from a database in which that kind has a
 * move mark.
 */
export function movedError(store: string, kind: string, { state, other }: MoveMark) {
  const name = `the kind ${preview(kind)}`;
  if (state === 'moved') {
    const hint = 'Pass that database to entities(cluster, kind, { store }).';
    return new StoreSetupError(store, 'moved', `${name} has moved to ${other.label}`, hint);
  }
  const problem = `${name} is being moved ${state === 'arriving' ? 'from' : 'to'} ${other.label}`;
  const hint =
    'Wait until `chartmesh move` ends, or run it again if it was interrupted. Then start the ' +
    'kind on the new database.';
  return new StoreSetupError(store, 'moved', problem, hint);
}

/**
 * Builds the error for a node that tries to serve a moved kind from a store other than the one to
 * which it was moved.
 */
export function wrongStoreError(
  given: { readonly name: string; readonly label: string; readonly cluster: string },
  kind: string,
  { other }: MoveMark,
) {
  const problem = `the kind ${preview(kind)} has moved to ${other.label}, and would be empty in ${given.label}`;
  const row = `cluster = '${given.cluster.replaceAll("'", "''")}' and kind = '/' and key = '${MARK_PREFIX}${kind}'`;
  const hint =
    'Pass that database and schema to entities(cluster, kind, { store }), or move the kind ' +
    'from there with `chartmesh move`. If that database is lost, let the kind start empty ' +
    `by running this in the cluster's store: delete from chartmesh_history where ${row}`;
  return new StoreSetupError(given.name, 'moved', problem, hint);
}
