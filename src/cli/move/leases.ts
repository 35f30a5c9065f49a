/** Ensures that no node serves the moved kind from a database, and that no node can start to. */
import { leaseMsOf } from '../../durable/ownership/lease.ts';
import type { Served } from '../../durable/store/served.ts';
import { preview } from '../../errors.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import type { Database } from './database.ts';
import { type Mark, swapMark } from './marks.ts';
import { MoveError } from './move-error.ts';
import type { Subject } from './parts.ts';

const LOOK_MS = 200;

export interface Side {
  readonly database: Database;
  readonly label: string;
}

/** Lists the leases that prevent the move, which are those of nodes that serve the kind. */
async function obstaclesIn({ database, label }: Side, { cluster, kind }: Subject) {
  const rows = await database.query(
    `select life, name, beat, ${database.columnSql('chartmesh_life', 'serves').value} as serves
    from chartmesh_life where cluster = $1 and not gone`,
    cluster,
  );
  return rows.flatMap(({ life = null, beat = null, name, serves: json }) => {
    const serves: readonly Served[] = JSON.parse(String(json));
    // A node that has stopped serving a kind lists it in its lease with the version 0.
    if (!serves.some((each) => each.kind === kind && each.version > 0)) return [];
    const hint = 'Stop the kind on all nodes, and run the command again.';
    const error = new MoveError(`the node ${name} serves ${preview(kind)} from ${label}`, hint);
    return [{ life, beat, leaseMs: leaseMsOf({ serves }), error }];
  });
}

/**
 * Checks that no node's lease prevents the move. Call it in a transaction.
 *
 * @throws MoveError
 */
export async function checkStopped(side: Side, subject: Subject): Promise<void> {
  const [first] = await obstaclesIn(side, subject);
  if (first) throw first.error;
}

/**
 * Ends the leases of killed nodes once they expire.
 *
 * @throws MoveError for a live node
 */
export async function outwait(side: Side, subject: Subject, clock: Clock): Promise<void> {
  const { database } = side;
  const look = () => database.read(() => obstaclesIn(side, subject));
  const silent = await look();
  const limitMs = Math.max(0, ...silent.map(({ leaseMs }) => leaseMs));
  for (let waitedMs = 0; waitedMs < limitMs; waitedMs += LOOK_MS) {
    await pause(clock, LOOK_MS);
    const found = await look();
    if (found.length === 0) return;
    const live = found.find(({ life, beat }) =>
      silent.every((each) => each.life !== life || each.beat !== beat),
    );
    if (live) throw live.error;
  }
  const end =
    'update chartmesh_life set gone = true where cluster = $1 and life = $2 and beat = $3';
  for (const { life, beat } of silent) {
    await database.write(() => database.query(end, subject.cluster, life, beat));
  }
}

/**
 * Stores the mark (the state of the move), and takes the kind's shards from their owners, so that
 * the store refuses all further writes of its entities. Each such write and each claim of a shard
 * reads `chartmesh_shard`, so the lock waits for those in flight. `check` runs first, under the
 * same lock.
 *
 * @throws MoveError
 */
export function fence(
  side: Side,
  subject: Subject,
  marks: { readonly was: Mark | null; readonly mark: Mark },
  check?: () => Promise<void>,
): Promise<void> {
  const { database } = side;
  return database.write(async () => {
    await checkStopped(side, subject);
    await check?.();
    await swapMark(database, subject, marks.was, marks.mark);
    await database.query(
      `update chartmesh_shard set life = null, epoch = epoch + 1, marked = epoch + 1
      where cluster = $1 and kind = $2`,
      subject.cluster,
      subject.kind,
    );
  }, 'chartmesh_shard');
}
