/**
 * Reads and replaces the mark of a kind: the row in which each database records the state of the
 * kind's move (see `store/move-marks.ts`). Call these functions within a transaction.
 */
import { isDeepStrictEqual } from 'node:util';
import { MARK_PREFIX, type MoveMark } from '../../durable/store/move-marks.ts';
import type { Database } from './database.ts';
import { overtaken } from './move-error.ts';
import type { Subject } from './parts.ts';

/** A mark with the progress of its move, which only the command reads. */
export interface Mark extends MoveMark {
  /** Identifies the run of the command that may write to the target. */
  readonly run?: string;
  /** Added to the ids of feed entries and deferred events, if the target uses these ids itself. */
  readonly offset?: number;
  /**
   * The source ids of the messages that the target has committed, and that may not yet be deleted
   * from the source.
   */
  readonly taken?: readonly number[];
}

const ROW = `chartmesh_history where cluster = $1 and kind = '/' and key = $2`;

export async function readMark(database: Database, { cluster, kind }: Subject) {
  const [row] = await database.query(`select body from ${ROW}`, cluster, MARK_PREFIX + kind);
  if (!(row?.body instanceof Uint8Array)) return null;
  const mark: Mark = JSON.parse(Buffer.from(row.body).toString());
  return mark;
}

/**
 * Compare-and-swap. The row stays locked until the transaction ends.
 *
 * @throws MoveError if the stored mark is not `was`
 */
export async function swapMark(
  database: Database,
  { cluster, kind }: Subject,
  was: Mark | null,
  mark: Mark | null,
): Promise<void> {
  const name = [cluster, MARK_PREFIX + kind];
  const [row] = await database.query(`delete from ${ROW} returning body`, ...name);
  const found = row?.body instanceof Uint8Array ? Buffer.from(row.body).toString() : 'null';
  if (!isDeepStrictEqual(JSON.parse(found), was)) throw overtaken();
  if (mark === null) return;
  await database.query(
    `insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
    values ($1, '/', $2, 0, 0, 0, $3)`,
    ...name,
    Buffer.from(JSON.stringify(mark)),
  );
}
