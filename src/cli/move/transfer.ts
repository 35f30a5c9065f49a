/**
 * The phases of a move. The marks in the two databases record how far it has got, so a later run
 * continues it. The source deletes a row only after the target has committed and verified it.
 */
import { randomId } from '../../durable/store/entity-store.ts';
import { originOf } from '../../durable/store/move-marks.ts';
import { stateOf } from '../../durable/store/postgres/failure.ts';
import { pause } from '../../durable/support/timers.ts';
import { preview } from '../../errors.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock, Random } from '../../ports.ts';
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
/** `clean` skips the jobs that a node has locked. */
const MAX_IDLE_CLEANS = 20;

export interface Transfer extends Route {
  readonly clock: Clock;
  readonly random: Random;
  /** Hears how many rows of a table have reached a stage, such as `copied and verified`. */
  report(table: string, rows: number, stage: string): void;
}

export interface Moved {
  /** The number of rows that this run has taken from each table. */
  readonly tables: Readonly<Record<string, number>>;
  readonly pausedLimits: readonly string[];
  /** Deferred events have new ids, which do not compare with those in their entities' records. */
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

/** Marks the target, and takes it over from any earlier run. */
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

/** Rows that were copied while the source erased them would outlive their job in the target. */
async function finishErasures({ source, subject, clock }: Transfer): Promise<void> {
  const { database, session } = source;
  const jobs = { table: 'chartmesh_erase', fixed: { ...subject }, order: ['key', 'born'] };
  for (let idle = 0; await database.read(() => hasRows(database, jobs)); ) {
    if (idle === MAX_IDLE_CLEANS) {
      const problem = `the source does not finish erasing forgotten entities of ${preview(subject.kind)}`;
      throw new MoveError(problem, 'Look for locks on chartmesh_erase, and run the command again.');
    }
    // At the time 0 nothing has expired, so the clock of this machine deletes no row of any kind.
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
    // A message of another kind has one of the ids.
    await arrival.clear(INBOX);
    const offset = await target.database.reserveIds(await lastMessageIdIn(source));
    await arrival.write(async () => {}, { offset });
    return copy(move, arrival, queues);
  });
  if (copied === (await countUnhandled(source, queues))) return;
  throw new MoveError('a feed handler of the kind was still running', 'Run the command again.');
}

/**
 * A feed handler needs no shard, and may outlast the stop of its kind. The target must not keep an
 * entry that it completes, so this count waits for the rows that handlers have locked.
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

/** Compares each page with the target once more, since cleanups and posts go on in both. */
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
  // Running nodes remember the epochs, and would take lower ones for lost commits. `marked` locks
  // out nodes that cannot read the records.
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
  // A process that knows only the name of a kind posts to a database that has its shards.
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
