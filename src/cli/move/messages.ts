/**
 * Moves the messages that wait in the kind's inbox, while senders keep adding messages in both
 * databases. The moved messages get ids from a range that is reserved in the target, so that they
 * come before all messages that arrive there later.
 */
import type { Sessions } from '../../durable/inbox/forwarding.ts';
import { isFeedKind } from '../../durable/record/transition-entry.ts';
import type { Clock } from '../../ports.ts';
import { PAGE_ROWS, type SourceRow } from '../copy/source.ts';
import type { Arrival } from './arrival.ts';
import type { Database, Value } from './database.ts';
import { MoveError } from './move-error.ts';
import { hasRows, INBOX, inboxOf, pageOf, type Subject } from './parts.ts';
import { type End, markIn } from './plan.ts';

/**
 * The size of the reserved range. It exceeds what an inbox can hold, yet ids stay within 53 bits
 * for two million moves.
 */
const RESERVED_IDS = 2 ** 32;
/**
 * Each round moves the messages that arrived during the previous round. The nodes relay any that
 * are left after the last round.
 */
const MAX_ROUNDS = 10;

/**
 * Reserves the range of ids in the target. Messages that already wait in the target have lower ids,
 * so they would overtake earlier messages of their senders that are still in the source. They are
 * therefore first relayed to the source, as a node would relay them.
 */
export async function reserveOrder(
  arrival: Arrival,
  { source, target }: Sessions,
  subject: Subject,
  clock: Clock,
): Promise<void> {
  const { database } = arrival;
  const { cluster, kind } = subject;
  const lastId = await database.reserveIds(RESERVED_IDS);
  const early = { ...inboxOf(subject), where: `key <> '' and id + 0 <= ${lastId}` };
  const relayOne = async () => {
    const batch = await target.pack(kind, null, Math.floor(clock.wallNow()));
    if (batch === null) return false;
    await source.unpack(kind, batch.origin ?? target.id, batch);
    // `pack` would confirm this batch only by making the next one.
    await database.query(
      `update chartmesh_relay set cargo = null
      where cluster = $1 and kind = $2 and source = '' and batch = $3`,
      cluster,
      kind,
      batch.number,
    );
    return hasRows(database, early);
  };
  while (await arrival.write(relayOne));
  await arrival.write(async () => {}, { lastId });
}

/**
 * Resolves to the number of moved messages. They keep their timestamps, because deadlines depend on
 * them.
 */
export async function moveMessages(
  source: Database,
  arrival: Arrival,
  subject: Subject,
  report: (count: number) => void,
): Promise<number> {
  await removeTaken(source, arrival, subject);
  let count = 0;
  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const before = count;
    const highest = await source.read(() => source.lastMessageId());
    const part = { ...inboxOf(subject), where: `key <> '' and id + 0 <= ${highest}` };
    // Each page begins at the first message of a key. A cursor within the key would split the posts
    // of a transaction that commits late.
    for (let after: readonly Value[] = []; ;) {
      const rows = await pageOf(source, part, after);
      const last = rows.at(-1);
      if (last === undefined) break;
      after = [last.key ?? null, 0];
      await take(source, arrival, subject, rows);
      count += rows.length;
      report(count);
    }
    if (count === before || (round > 1 && count - before < PAGE_ROWS)) break;
  }
  return count;
}

async function take(from: Database, to: Arrival, subject: Subject, rows: readonly SourceRow[]) {
  const { lastId = 0 } = to.mark;
  await to.place(
    inboxOf(subject),
    rows.map((row, at) => ({ ...row, id: lastId + at + 1 })),
    { lastId: lastId + rows.length, taken: rows.map(({ id }) => Number(id)) },
  );
  await removeTaken(from, to, subject);
}

async function removeTaken(source: Database, { mark }: Arrival, { cluster, kind }: Subject) {
  if (!mark.taken?.length) return;
  // Match the kind as well as the id, because the move of another kind into the source may have
  // reused ids that were already deleted.
  const rows = `${INBOX} where id in (${mark.taken.map(Number).join(', ')})
    and (cluster = $1 and kind = $2) is true`;
  await source.write(async () => {
    await source.query(`delete from ${rows}`, cluster, kind);
    // If the rows were not deleted, the next page would move these messages a second time.
    if ((await source.query(`select id from ${rows} limit 1`, cluster, kind)).length === 0) return;
    const hint = 'Look for triggers and policies on that table, and run the command again.';
    throw new MoveError(`the source does not delete rows of ${INBOX}`, hint);
  });
}

/**
 * The kinds of other databases whose messages wait in the source. The moved kind may have sent
 * them, but a row does not say so.
 */
export async function outboundKinds(source: End, subject: Subject): Promise<readonly string[]> {
  const local = new Set((await source.session.shards()).map(({ kind }) => kind));
  const outbound = new Set<string>();
  for (const { kind } of await source.session.waitingKinds()) {
    if (kind === subject.kind || isFeedKind(kind)) continue;
    // A store may still have shards of a moved kind, because release 0.3.0 created them again.
    if (!local.has(kind) || (await markIn(source, { ...subject, kind }))?.state === 'moved') {
      outbound.add(kind);
    }
  }
  return [...outbound];
}
