/**
 * The mark that `chartmesh move` leaves for a kind in both databases. No lease can take a shard of
 * a kind that has a mark, and no handler one of its feed entries. Like the environment, a mark is a
 * row of `chartmesh_history` whose `kind` is `/`, so it needs no new table.
 */
import { StoreSetupError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';

export const MARK_PREFIX = 'move/';

/**
 * The name under which the target of a finished move keeps its last mark. No kind has such a name,
 * so this mark locks nothing.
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
  /** The store id of the other database, and its name for people. */
  readonly other: { readonly id: string; readonly label: string };
  /**
   * The last id given to a waiting message. Set before the source deletes its first row. The source
   * keeps a copy, which shows whether the target has lost commits since. Release 0.3.0 keeps none.
   */
  readonly lastId?: number;
}

/** The memory store has no marks, and a wrapped store may not forward this method. */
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

/** The error of a node that is to serve a kind from a database where it has a mark. */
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

/** The error of a node that is to serve a moved kind from a store that does not have it. */
export function wrongStoreError(
  given: { readonly name: string; readonly label: string; readonly cluster: string },
  kind: string,
  { other }: MoveMark,
) {
  const problem = `the kind ${preview(kind)} has moved to ${other.label}, and would be empty in ${given.label}`;
  const row = `cluster = '${given.cluster.replaceAll("'", "''")}' and kind = '/' and key = '${MARK_PREFIX}${kind}'`;
  const hint =
    'Pass that database and schema to entities(cluster, kind, { store }), or take the kind from there with `chartmesh move`. ' +
    `If that database is lost, let the kind start empty by running this in the cluster's store: delete from chartmesh_history where ${row}`;
  return new StoreSetupError(given.name, 'moved', problem, hint);
}
