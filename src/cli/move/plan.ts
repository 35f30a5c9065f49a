/** Finds out how far a move has got, and refuses one that would lose or mix data. */

import type { StoreSession } from '../../durable/store/entity-store.ts';
import { type EnvironmentKey, environmentSql } from '../../durable/store/environment.ts';
import { preview } from '../../errors.ts';
import type { Database } from './database.ts';
import type { Side } from './leases.ts';
import { type Mark, readMark } from './marks.ts';
import { MoveError } from './move-error.ts';
import { hasRows, INBOX, partsIn, type Subject } from './parts.ts';
import type { PostgresDatabase } from './postgres-database.ts';

export interface End<TDatabase extends Database = Database> extends Side {
  readonly database: TDatabase;
  readonly session: StoreSession;
}

export interface Route {
  readonly source: End;
  readonly target: End<PostgresDatabase>;
  readonly subject: Subject;
}

export interface Plan {
  /**
   * `left` is the mark (the stored state of the move) in the source, and `arrived` is the mark in
   * the target.
   */
  readonly left: Mark | null;
  readonly arrived: Mark | null;
  /** The target has the rows that earlier runs of this move have copied. */
  readonly isResumed: boolean;
  readonly isDone: boolean;
}

export const markIn = ({ database }: End, subject: Subject) =>
  database.read(() => readMark(database, subject));

/**
 * Determines how far the move has got, without changing either database.
 *
 * @throws MoveError
 */
export async function planOf(route: Route): Promise<Plan> {
  const { source, target, subject } = route;
  const kind = preview(subject.kind);
  if (source.session.id === target.session.id) {
    throw new MoveError(
      'the target is the source, or a copy of it',
      'Choose another database or schema. If you use a copy, the messages that were copied with it are delivered again, and you must first run this in the copy: update chartmesh_store set id = gen_random_uuid()',
    );
  }
  const [left, arrived] = [await markIn(source, subject), await markIn(target, subject)];
  const finish = 'Finish that move first, or end it with --cancel.';
  if (left?.state === 'arriving') {
    throw new MoveError(`${kind} is being moved from ${left.other.label} to the source`, finish);
  }
  if (left && left.other.id !== target.session.id) {
    if (left.state !== 'moved') {
      throw new MoveError(`${kind} is being moved to ${left.other.label}`, finish);
    }
    throw new MoveError(
      `${kind} has moved to ${left.other.label}`,
      'Pass that database as --store.',
    );
  }
  const isResumed = arrived?.state === 'arriving' && arrived.id === left?.id;
  if (isResumed && (arrived.lastId ?? -1) < (left.lastId ?? -1)) throw lostRows(target);
  if (isResumed) return { left, arrived, isResumed, isDone: false };
  if (left?.state === 'moved' && arrived?.state === 'moved') {
    const hint =
      'Messages that still arrive in the source are forwarded by any node that serves a kind from there.';
    throw new MoveError(`${kind} has since moved on to ${arrived.other.label}`, hint);
  }
  if (left?.state === 'moved') return { left, arrived, isResumed, isDone: true };
  if (left?.state === 'deleting') throw lostRows(target);
  if (arrived && arrived.state !== 'moved' && !isAbandoned(arrived, source)) {
    throw new MoveError(
      `the target takes part in a move of ${kind} with ${arrived.other.label}`,
      finish,
    );
  }
  if (left === null) await checkKnown(route);
  if (arrived?.state !== 'arriving') await target.database.read(await vacancyCheck(route));
  await checkEnvironment(route);
  return { left, arrived, isResumed, isDone: false };
}

function lostRows({ label }: End): MoveError {
  const hint =
    'That database has lost commits, perhaps through a restore. Restore both databases from before the move.';
  return new MoveError(`${label} no longer has the rows that were copied to it`, hint);
}

/**
 * Whether a mark in the target belongs to a move from `source` that has not yet deleted anything
 * there, so that its copy can be discarded.
 */
export const isAbandoned = ({ state, other, lastId }: Mark, source: End) =>
  state === 'arriving' && other.id === source.session.id && lastId === undefined;

async function checkKnown({ source, subject }: Route): Promise<void> {
  const shards = await source.session.shards();
  if (shards.some(({ kind }) => kind === subject.kind)) return;
  // An operator may have deleted the shards of a kind that was given another store.
  const entities = { table: 'chartmesh_entity', fixed: { ...subject }, order: ['key'] };
  if (await source.database.read(() => hasRows(source.database, entities))) return;
  const kinds = [...new Set(shards.map(({ kind }) => preview(kind)))].join(', ') || 'none';
  throw new MoveError(
    `${source.label} has no kind ${preview(subject.kind)} in the cluster ${preview(subject.cluster)}`,
    `Check the name, --store and --cluster-name. Its kinds: ${kinds}.`,
  );
}

/**
 * Returns a function that checks that the target contains no data of the kind. Call that function
 * in a transaction of the target. Settings do not count as data: a node leaves them even if it has
 * served no entity there, and the move replaces them.
 */
export async function vacancyCheck({ target: { database, label }, subject }: Route) {
  const tables = ['chartmesh_entity', 'chartmesh_dead', INBOX];
  const parts = (await partsIn(database, subject)).filter(({ table }) => tables.includes(table));
  return async (): Promise<void> => {
    for (const part of parts) {
      if (!(await hasRows(database, part))) continue;
      throw new MoveError(
        `${label} already has the kind ${preview(subject.kind)}, in ${part.table}`,
        'Kinds cannot be merged. Choose another database, or add ?schema=NAME to the URL to use a new schema.',
      );
    }
  };
}

export async function environmentIn(
  { database }: End,
  cluster: string,
  key: EnvironmentKey = 'environment',
): Promise<string | null> {
  const text = `select body from ${environmentSql('$1', '', key).row}`;
  const [row] = await database.read(() => database.query(text, cluster));
  return row?.body instanceof Uint8Array ? Buffer.from(row.body).toString() : null;
}

async function checkEnvironment({ source, target, subject: { cluster } }: Route): Promise<void> {
  const [from, to] = [await environmentIn(source, cluster), await environmentIn(target, cluster)];
  if (to === null || to === from) return;
  throw new MoveError(
    `the target belongs to the environment ${preview(to)}, and the source does not`,
    'Correct --store or --to.',
  );
}
