/** The queries that list, resend and discard dead letters. */

import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { type IsSecret, redactedError, shown } from '../../redaction/redaction.ts';
import { checkKey } from '../entity/kind/checked-strings.ts';
import type { RecordForm } from '../executor/record-form.ts';
import { unwrapped } from '../record/child-message.ts';
import { readMessage } from '../record/message.ts';
import type { DeadLetterRow, StoreSession } from '../store/entity-store.ts';
import type { DeadLetterPosition } from '../store/letters.ts';

/**
 * A dead letter: a message that its entity has refused, and that the store keeps. It came from
 * another entity or from `post()`.
 */
export interface EntityDeadLetter {
  /**
   * The id to pass to `resend` and `discard`, or as the option `after` to list the next page. If
   * the message is resent and refused again, it gets a new id.
   */
  readonly id: string;
  readonly key: string;
  /** When the message was refused. */
  readonly at: Date;
  /** Why the message was refused. It is one of the codes that `EntityError.reason` uses. */
  readonly reason: string;
  readonly error: string;
  /**
   * The sender. It is `kind/key` for an entity, and the option `by` for a `post()`. Null if that
   * option was not given.
   */
  readonly by: string | null;
  /**
   * The event, truncated and with secrets redacted. A message that was to create the entity is
   * shown as `{ type: 'xstate.init', input }`. Null if the stored bytes are not an event.
   */
  readonly event: unknown;
}

/** The part of a `ServedKind` that these queries use. */
interface Served {
  readonly kind: { readonly name: string };
  readonly store: Pick<StoreSession, 'deadLetters' | 'takeDead'>;
  readonly form: RecordForm;
  readonly maxBytes: number;
  readonly isSecret: IsSecret;
  posted(rows: readonly { readonly kind: string; readonly key: string }[]): void;
}

/**
 * Lists dead letters: as much of the requested page as fits into one message between nodes. A short
 * result therefore does not mark the end; only an empty one does.
 */
export async function listDeadLetters(served: Served, args: unknown) {
  const { key, after, limit } = fieldsOf(args);
  const rows = await served.store.deadLetters(served.kind.name, checkLimit(limit), {
    key: key === undefined ? undefined : checkKey(key),
    after: after === undefined ? undefined : positionOf(after),
  });
  const letters: EntityDeadLetter[] = [];
  let bytes = 0;
  for (const row of rows) {
    const letter = deadLetterOf(row, served);
    bytes += Buffer.byteLength(JSON.stringify(letter));
    if (letters.length > 0 && bytes > served.maxBytes / 2) break;
    letters.push(letter);
  }
  return letters;
}

/**
 * Resends or discards the oldest batch of dead letters. The caller repeats the query until none is
 * left, each time passing back the returned `lastId`. Dead letters with a higher id are skipped.
 * Otherwise a resent message that is refused again, and so gets a new id, would be resent forever.
 */
export async function takeDeadLetters(
  { kind, store, posted }: Served,
  args: unknown,
  isResent: boolean,
) {
  const { key, ids, lastId } = fieldsOf(args);
  const taken = await store.takeDead({
    kind: kind.name,
    key: key === undefined ? undefined : checkKey(key),
    places: ids === undefined ? undefined : positionsOf(ids),
    lastId: Number.isSafeInteger(lastId) ? Number(lastId) : null,
    isResent,
  });
  if (isResent) posted(taken.keys.map((each) => ({ kind: kind.name, key: each })));
  return { count: taken.keys.length, lastId: taken.lastId };
}

/** Validates the page size for dead letters, and returns it. @throws InvalidEntityOptionError */
export function checkLimit(limit: unknown): number {
  const most = DURABLE.maxLetters;
  if (Number.isInteger(limit) && Number(limit) >= 1 && Number(limit) <= most) return Number(limit);
  const rule = `limit must be a whole number from 1 to ${most}`;
  throw new InvalidEntityOptionError(`${rule}, got ${preview(limit)}`);
}

function positionsOf(ids: unknown): readonly DeadLetterPosition[] {
  if (Array.isArray(ids) && ids.length <= DURABLE.maxLetters)
    return [...new Set(ids)].map(positionOf);
  const rule = `ids must be a list of at most ${DURABLE.maxLetters} ids`;
  throw new InvalidEntityOptionError(`${rule}, got ${preview(ids)}`);
}

function positionOf(text: unknown): DeadLetterPosition {
  const parts = typeof text === 'string' ? /^(0|[1-9]\d*)-([1-9]\d*)$/.exec(text) : null;
  const position = { at: Number(parts?.[1]), id: Number(parts?.[2]) };
  if (Number.isSafeInteger(position.at) && Number.isSafeInteger(position.id)) return position;
  throw new InvalidEntityOptionError(`${preview(text)} is not a dead letter id`);
}

function deadLetterOf(row: DeadLetterRow, { form, isSecret }: Served): EntityDeadLetter {
  const { key, at, id, reason } = row;
  const { by, event } = contentOf(row, form);
  const error = redactedError(row.error, event, isSecret);
  return {
    id: `${at}-${id}`,
    key,
    at: new Date(at),
    reason,
    error,
    by,
    event: shown(event, isSecret),
  };
}

function contentOf({ body, event }: DeadLetterRow, form: RecordForm) {
  try {
    if (body === null) return { by: null, event: JSON.parse(event ?? 'null') as unknown };
    const message = readMessage(body);
    if (message.type === 'answer') return { by: null, event: null };
    return { by: message.from, event: unwrapped(form.readEvent(message.event)) };
  } catch {
    // An unreadable message is listed without its event. Its stored error explains why.
    return { by: null, event: null };
  }
}
