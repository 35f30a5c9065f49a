/**
 * The phases of a move. Each of the two databases records how far the move has got in a row called
 * its mark, so that a later run can continue it. The source deletes a row only after the target has
 * committed and verified it.
 */
import { randomId } from '../../durable/store/entity-store.ts';
import { originOf } from '../../durable/store/move-marks.ts';
import { stateOf } from '../../durable/store/postgres/failure.ts';
import { preview } from '../../errors.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock, Random } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import type { SourceRow } from '../copy/source.ts';
import { Arrival, withoutPostReceipts } from './arrival.ts';
import type { Part } from './database.ts';
import { checkStopped, fence } from './leases.ts';
import { carryPauses, limitsIn } from './limits.ts';
import { type Mark, readMark, swapMark } from './marks.ts';
import { moveMessages, reserveOrder } from './messages.ts';
import { MoveError } from './move-error.ts';
import { hasRows, INBOX, pagesOf, partsIn } from './parts.ts';
import { type End, type Plan, type Route, vacancyCheck } from './plan.ts';

const UNIQUE_VIOLATION = '23505';
/**
 * How many calls of `clean` in a row may do nothing before the move fails. That happens while a
 * node has locked the erasure jobs.
 */
const MAX_IDLE_CLEANS = 20;

export interface Transfer extends Route {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Called with the number of rows of a table that have reached a stage, such as
   * `copied and verified`.
   */
  report(table: string, rows: number, stage: string): void;
}

export interface Moved {
  /** The number of rows that this run has taken from each table. */
  readonly tables: Readonly<Record<string, number>>;
  readonly pausedLimits: readonly string[];
  /**
   * True if deferred events got new ids in the target, so that they cannot be ordered against the
   * ids in their entities' records.
   */
  readonly hasRenumbered: boolean;
}

const nameOf = ({ session, label }: End) => ({ id: session.id, label });

export async function transfer(move: Transfer, plan: Plan): Promise<Moved> {
  const { source, target, subject, clock, random } = move;
  const id = plan.left?.id ?? `${randomId(random)}`;
  let left: Mark = plan.left ?? { state: 'copying', id, other: nameOf(target) };
  await fence(source, subject, { was: plan.left, mark: left });
  const arrival = await arrive(move, plan, id);
  const advance = async (state: Mark['state']) => {
    const { lastId } = arrival.mark;
    const mark = { ...left, state, ...(lastId !== undefined && { lastId }) };
    await fence(source, subject, { was: left, mark });
    left = mark;
  };
  const parts = await partsIn(source.database, subject);
  if (left.state === 'copying') {
    await finishErasures(move);
    await copyAll(move, arrival, parts);
    await advance('deleting');
  }
  if (arrival.mark.lastId === undefined) {
    await reserveOrder(arrival, { source: source.session, target: target.session }, subject, clock);
  }
  if (left.lastId === undefined) await advance(left.state);
  const tables = await deleteAll(move, arrival, parts);
  const limits = await limitsIn(source.database, subject.cluster, clock);
  const pausedLimits = await carryPauses(limits, { store: target.session, clock, random });
  const filled = [...new Set(parts.map(({ table }) => table))];
  await target.database.write(() => target.database.query(`analyze ${filled.join(', ')}`));
  const messages = await moveMessages(source.database, arrival, subject, (count) =>
    move.report(INBOX, count, 'moved'),
  );
  tables[INBOX] = (tables[INBOX] ?? 0) + messages;
  await advance('moved');
  await handOver(move, arrival);
  const hasDeferred = parts.some(({ fixed }) => fixed.kind?.startsWith(`${subject.kind}//`));
  return { tables, pausedLimits, hasRenumbered: hasDeferred && Boolean(arrival.mark.offset) };
}

/**
 * Stores the move's mark in the target, which stops any earlier run of the command from writing
 * there.
 */
async function arrive(move: Transfer, { arrived, isResumed }: Plan, id: string): Promise<Arrival> {
  const { source, target, subject, random } = move;
  const fresh: Mark = { state: 'arriving', id, other: nameOf(source) };
  const mark = { ...(isResumed && arrived ? arrived : fresh), run: `${randomId(random)}` };
  const check = arrived?.state === 'arriving' ? undefined : await vacancyCheck(move);
  await fence(target, subject, { was: arrived, mark }, check);
  const arrival = new Arrival(target.database, subject, mark);
  if (mark.offset !== undefined) return arrival;
  await arrival.clear();
  // Dead letters and deferred events keep their ids, so later messages need higher ones.
  await target.database.reserveIds(0, await lastMessageIdIn(source));
  await arrival.write(async () => {}, { offset: 0 });
  return arrival;
}

const lastMessageIdIn = ({ database }: End) => database.read(() => database.lastMessageId());

/**
 * Completes the pending erasures of forgotten entities before the copy. The erasure jobs are not
 * moved, so the target would not erase any rows that were copied during their erasure.
 */
async function finishErasures({ source, subject, clock }: Transfer): Promise<void> {
  const { database, session } = source;
  const jobs = { table: 'chartmesh_erase', fixed: { ...subject }, order: ['key', 'born'] };
  for (let idle = 0; await database.read(() => hasRows(database, jobs));) {
    if (idle === MAX_IDLE_CLEANS) {
      const problem = `the source does not finish erasing forgotten entities of ${preview(subject.kind)}`;
      throw new MoveError(problem, 'Look for locks on chartmesh_erase, and run the command again.');
    }
    // Pass the time 0, at which nothing has expired, so that a wrong clock on this host cannot
    // delete any rows.
    idle = (await session.clean(0)) > 0 ? 0 : idle + 1;
    if (idle > 1) await pause(clock, DURABLE.upgradePauseMs);
  }
}

function renumbered({ mark: { offset = 0 } }: Arrival, part: Part, rows: readonly SourceRow[]) {
  return part.table === INBOX ? rows.map((row) => ({ ...row, id: Number(row.id) + offset })) : rows;
}

/** Resolves to the number of rows. */
async function copy(move: Transfer, arrival: Arrival, parts: readonly Part[]): Promise<number> {
  let total = 0;
  for (const part of parts) {
    let count = 0;
    for await (const rows of pagesOf(move.source.database, part)) {
      await arrival.place(part, renumbered(arrival, part, rows));
      count += rows.length;
      move.report(part.table, count, 'copied and verified');
    }
    total += count;
  }
  return total;
}

async function copyAll(move: Transfer, arrival: Arrival, parts: readonly Part[]): Promise<void> {
  const { source, target } = move;
  const queues = parts.filter(({ table }) => table === INBOX);
  await copy(
    move,
    arrival,
    parts.filter(({ table }) => table !== INBOX),
  );
  await arrival.clear(INBOX);
  const copied = await copy(move, arrival, queues).catch(async (error: unknown) => {
    if (stateOf(error) !== UNIQUE_VIOLATION) throw error;
    // A message of another kind already has one of the ids in the target, so copy again with a
    // reserved range of ids.
    await arrival.clear(INBOX);
    const offset = await target.database.reserveIds(await lastMessageIdIn(source));
    await arrival.write(async () => {}, { offset });
    return copy(move, arrival, queues);
  });
  if (copied === (await countUnhandled(source, queues))) return;
  throw new MoveError('a feed handler of the kind was still running', 'Run the command again.');
}

/**
 * Counts the rows that are still in the source's queues, waiting for any that a feed handler has
 * locked. A handler holds no shard, so it may still run after its kind has stopped, and an entry
 * that it completes must not stay in the target.
 */
async function countUnhandled({ database }: End, queues: readonly Part[]): Promise<number> {
  const lock = database.isPostgres ? 'for share' : '';
  let count = 0;
  for (const part of queues) {
    for await (const rows of pagesOf(database, part)) {
      const text = `select id from ${INBOX} where id in (${rows.map(({ id }) => Number(id))}) ${lock}`;
      count += (await database.write(() => database.query(text))).length;
    }
  }
  return count;
}

/**
 * Deletes the rows from the source. Each page is first compared with the target again, because
 * cleanups and posts continue in both databases.
 */
async function deleteAll(move: Transfer, arrival: Arrival, parts: readonly Part[]) {
  const { database } = move.source;
  const tables: Record<string, number> = {};
  for (const part of parts) {
    for await (const rows of pagesOf(database, part)) {
      await arrival.confirm(part, renumbered(arrival, part, rows));
      await database.write(() => database.remove(part, withoutPostReceipts(part, rows)));
      const count = (tables[part.table] ?? 0) + rows.length;
      tables[part.table] = count;
      move.report(part.table, count, 'deleted from the source');
    }
  }
  return tables;
}

/** Lets nodes serve the kind from the target. */
async function handOver({ source, target, subject }: Transfer, arrival: Arrival): Promise<void> {
  const name = [subject.cluster, subject.kind];
  const shards = 'chartmesh_shard where cluster = $1 and kind = $2';
  const [last] = await source.database.read(() =>
    source.database.query(`select coalesce(max(epoch), 0) as epoch from ${shards}`, ...name),
  );
  const { database } = target;
  // Carry the shard epochs over, because running nodes remember them, and would take a lower epoch
  // as a sign of lost commits. `marked` locks out nodes that cannot read the records.
  await arrival.write(() =>
    database.query(
      `insert into chartmesh_shard as s (cluster, kind, shard, epoch, marked)
      select $1, $2, shard, $3::bigint, $3::bigint
      from generate_series(0, ${DURABLE.shards - 1}) shard
      on conflict (cluster, kind, shard) do update
      set epoch = excluded.epoch, marked = excluded.marked where s.epoch < excluded.epoch`,
      ...name,
      last?.epoch,
    ),
  );
  // Delete the shards in the source, because a process that knows only the name of a kind posts to
  // a database that has its shards.
  await source.database.write(() => source.database.query(`delete from ${shards}`, ...name));
  await database.write(async () => {
    await checkStopped(target, subject);
    await swapMark(database, subject, arrival.mark, null);
    const origin = { ...subject, kind: originOf(subject.kind) };
    const { id, other } = arrival.mark;
    await swapMark(database, origin, await readMark(database, origin), {
      state: 'moved',
      id,
      other,
    });
  });
}
