/**
 * The store records the retention of each kind, so that a shortened value can be detected and
 * phased in. This module updates that row from the options of the running nodes.
 */
import * as v from 'valibot';
import type { StoreSession } from '../store/entity-store.ts';
import type { RetentionRow, RetentionSession, StoredLease } from '../store/retention-session.ts';
import {
  type Announced,
  announcedByOlder,
  announcedFor,
  olderLeasesOf,
  type RetainedKind,
} from './announced.ts';
import { oldestFinished } from './oldest-finished.ts';
import { deadLetterCutoff, fullyInForce, nextSchedule, type Schedule } from './schedule.ts';

const DURATION = v.nullable(v.number());
const SCHEDULE = v.object({
  keepMs: DURATION,
  shortening: v.optional(
    v.object({
      formerMs: DURATION,
      since: v.number(),
      until: v.number(),
      agreedMs: v.optional(v.number()),
    }),
  ),
});
const BODY = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ entities: SCHEDULE, history: SCHEDULE, older: v.optional(v.array(v.string()), []) }),
);

const FOREVER: Schedule = { keepMs: null };

export interface Remembered {
  readonly entities: Schedule;
  readonly history: Schedule;
  /** The retention options of the running nodes, from which the two schedules were computed. */
  readonly announced: Announced;
}

export interface Reading {
  readonly row: RetentionRow;
  readonly leases: readonly StoredLease[];
  readonly now: number;
}

/**
 * Parses the body of a kind's row. A damaged row counts as missing, which deletes nothing early.
 */
export function schedulesIn(body: string | null): v.InferOutput<typeof BODY> | null {
  const parsed = v.safeParse(BODY, body);
  return parsed.success ? parsed.output : null;
}

/**
 * Computes the kind's schedules, and stores them if they have changed. Returns null if another node
 * has written the row since the reading.
 *
 * @throws StoreError
 */
export async function remember(
  store: Pick<StoreSession, 'find' | 'deadLetters'> & RetentionSession,
  kind: RetainedKind,
  reading: Reading,
): Promise<Remembered | null> {
  const { row, leases, now } = reading;
  const stored = schedulesIn(row.body);
  const older = olderLeasesOf(kind.name, leases);
  // An older release may have served the kind with any retention, without noting it in the row.
  const trusted = older.every((lease) => stored?.older.includes(lease)) ? stored : null;
  const active = leases.filter(({ hasEnded }) => !hasEnded);
  const announced = announcedFor(kind, active);
  const entities = await nextForEntities(
    store,
    kind,
    trusted?.entities,
    announced.entitiesMs,
    reading,
  );
  const history = await nextForHistory(row, trusted?.history, announced.historyMs, now);

  // Until 2.0.0 is gone: its nodes take a row without `older` for damaged, so write even an empty
  // list.
  const body = JSON.stringify({ entities, history, older });
  const historyMs = fullyInForce(history);
  const isStored = body === row.body && historyMs === row.historyMs;
  const swap = { kind: kind.name, was: row.tag, body, historyMs };
  return isStored || (await store.swapRetention(swap)) ? { entities, history, announced } : null;
}

/**
 * Computes the next schedule for `forgetAfterMs`. If the former retention is unknown, it is taken
 * to be forever, so the current value is phased in as a shortening. That causes no warning if the
 * deadlines stored with the oldest finished entities match the current value. If the search cannot
 * reach those entities, because many active ones come first, the values that nodes of an older
 * release have announced are used instead.
 */
async function nextForEntities(
  store: Pick<StoreSession, 'find' | 'deadLetters'>,
  kind: RetainedKind,
  stored: Schedule | undefined,
  wantedMs: number | null,
  { leases, now }: Reading,
): Promise<Schedule> {
  if (wantedMs === null) return FOREVER;
  const olderMs = announcedByOlder(kind.name, leases);
  let doAgree = false;
  const next = await nextSchedule(stored ?? FOREVER, {
    wantedMs,
    now,
    async oldestAt() {
      const oldest = await oldestFinished(store, kind, wantedMs, now);
      doAgree = oldest?.doAgree ?? olderMs.length > 0;
      // A dead letter that the new value would delete gets the grace period too.
      const after = { at: deadLetterCutoff(wantedMs, now), id: 0 };
      const [letter] = await store.deadLetters(kind.name, 1, { after });
      return letter ? Math.min(letter.at, oldest?.at ?? now) : (oldest?.at ?? null);
    },
  });
  if (stored || !doAgree || !next.shortening) return next;
  if (olderMs.some((keptMs) => keptMs > wantedMs)) return next;
  return { ...next, shortening: { ...next.shortening, agreedMs: wantedMs } };
}

/**
 * Computes the next schedule for `history.keepMs`. The stored `historyMs`, which the store's
 * `clean` applies, takes precedence over the stored schedule, since all releases write and obey it.
 * It changes only once a shorter retention applies to the oldest entry too, so that no history
 * loses entries from its middle. It also stays if no node has a history, so that the existing
 * entries still expire.
 */
function nextForHistory(
  { historyMs, oldestEntryAt }: RetentionRow,
  stored: Schedule | undefined,
  wantedMs: number | null,
  now: number,
): Promise<Schedule> {
  const before = stored && fullyInForce(stored) === historyMs ? stored : { keepMs: historyMs };
  const oldestAt = async () => oldestEntryAt;
  return nextSchedule(before, { wantedMs: wantedMs ?? historyMs, now, oldestAt });
}
