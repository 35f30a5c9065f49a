/**
 * Reduces an idle entity to an outline: the data that determines its future behaviour. States with
 * equal outlines are treated as the same state. To be safe, every field is included unless it is
 * explicitly excluded, and only fields that record the past are excluded.
 */
import type { EntityKind } from '../../../durable/entity/kind/kind.ts';
import type { EntityRecord } from '../../../durable/record/entity-record.ts';
import { envelopeOf, recordOf } from '../core/decode.ts';
import { keyOf } from '../core/keys.ts';
import { deadlinesOf, withoutTimes } from '../core/stored-entities.ts';
import type { Disk } from './disk.ts';
import { CALL_IDS, type HostedEntity } from './hosted-entity.ts';

/** Below this size, the replies in a record never cause a write when they expire. */
const SMALL_REPLIES_BYTES = 100;

export interface Outline {
  /** Everything except the dates, as a string for comparison. */
  readonly shape: string;
  /** Each date at which the entity acts by itself, or begins to react differently to an input. */
  readonly dates: readonly number[];
  /** The stored deadlines. */
  readonly deadlines: readonly number[];
}

/** `loaded` is null for an entity that is not in memory. */
export function outlineOf(
  kind: EntityKind,
  { write, receipts, inbox, deletions }: Disk,
  loaded: HostedEntity | null,
  isDated: boolean,
): Outline {
  const record = write?.body ? recordOf(write.body) : null;
  const due = write?.due ?? null;
  const deadlines = write ? deadlinesOf(write) : [];
  const timers = loaded?.clock.timers ?? [];
  const { shape = null, dates = [] } = record ? outlineOfRecord(kind, record) : {};
  const outputs = (write?.body && envelopeOf(write.body).outputs) || [];
  const key = keyOf([
    [write?.columns.status, write?.columns.attempts, due === null, deletions],
    [shape, write?.body && envelopeOf(write.body).inputHash],
    isDated && [record?.firedAt, record?.deferred?.waiting.map(({ storedAt }) => storedAt)],
    write?.body && envelopeOf(write.body).haltedCalls?.map(({ path, error }) => [path, !error]),
    outputs.map(({ at: _, ...kept }) => kept),
    receipts.map(({ id, print, answer }) => [id, print, answer]),
    inbox.map(({ once, body }) => [once, body]),
    [loaded?.memory, deadlines.length, timers.length],
  ]);
  const expiries = receipts.map(({ until }) => until);
  const arrivals = [...inbox, ...outputs].map(({ at }) => at);
  return {
    shape: withNumberedCalls(key),
    dates: [...deadlines, ...timers, ...dates, ...expiries, ...arrivals],
    deadlines,
  };
}

function outlineOfRecord(kind: EntityKind, record: EntityRecord) {
  const { at: _at, firedAt: _fired, spilledUntil: _spilled, jobTrace: _trace, ...kept } = record;
  const { root, delays, deferred, asks, ...others } = kept;
  const replyBytes = asks.reduce((sum, { answer }) => sum + (answer?.length ?? 0), 0);
  // A stored reply matters only by its expiry, which may cause a write or postpone a deletion.
  const mayExpire = kind.forgetAfterMs !== null || kind.forgetSoonerMs.size > 0;
  const keepsReplies = replyBytes > SMALL_REPLIES_BYTES || mayExpire;
  const open = asks.filter(({ answer }) => answer === null || keepsReplies);
  const shape = [
    [others, withoutTimes(root), delays.map(({ due: _, ...delay }) => delay)],
    open.map(({ until: _, ...ask }) => ask),
    deferred && {
      ...deferred,
      // The entity has sent these ids to its own inbox, so they must be compared as they are. The
      // prefix hides them from `withNumberedCalls`.
      refused: deferred.refused.map((event) => ({ ...event, id: `#${event.id}` })),
      waiting: deferred.waiting.map(
        ({ id: _id, at: _at, storedAt: _storedAt, message: _message, ...event }) => event,
      ),
    },
  ];
  const expiries = open.flatMap(({ back, until }) => (back === null ? until : []));
  return { shape, dates: expiries };
}

/**
 * Replaces the ids of calls by numbers in the order of their appearance, so that states which
 * differ only in those ids are equal.
 */
function withNumberedCalls(key: string): string {
  const ids = [...new Set(key.match(CALL_IDS))];
  return ids.length === 0 ? key : key.replace(CALL_IDS, (id) => `call ${ids.indexOf(id)}`);
}
