import { DURABLE } from '../../../limits.ts';
import { compareStrings } from '../comparators.ts';
import type { DeadLetterRow, RefusedRow } from '../entity-store.ts';
import { firstMessages } from '../inbox-pages.ts';
import {
  type DeadLetterFilter,
  type DeadLetterPosition,
  NEWEST,
  type TakeDeadRequest,
} from '../letters.ts';
import type { Message } from './inbox.ts';
import { SortedSet } from './sorted-set.ts';

interface Addressee {
  readonly kind: string;
  readonly key: string;
}

type DeadLetter = DeadLetterRow & Addressee & Pick<Message, 'once' | 'bytes'>;

function byAge(a: DeadLetterPosition, b: DeadLetterPosition): number {
  return a.at - b.at || a.id - b.id;
}

function byAddressee(a: Addressee, b: Addressee): number {
  return compareStrings(a.kind, b.kind) || compareStrings(a.key, b.key);
}

/** The refused messages of one cluster. */
export class DeadLetters {
  readonly #byAddressee = new SortedSet<DeadLetter>((a, b) => byAddressee(a, b) || a.id - b.id);
  readonly #oldestFirst = new SortedSet<DeadLetter>(byAge);
  readonly #newestOfKind = new SortedSet<DeadLetter>(
    (a, b) => compareStrings(a.kind, b.kind) || b.at - a.at || b.id - a.id,
  );
  readonly #indexes = [this.#byAddressee, this.#oldestFirst, this.#newestOfKind];

  /**
   * Stores a refused message as a dead letter. Its deduplication id (`once`) is kept only if it is
   * the application's idempotency key: an id that starts with `=`, or any id of a message from
   * plain SQL (no `body`). Other ids are internal ones from nodes of storage format 1. The entity
   * has stored its refusal under such an id, so a message resent with it would be refused again.
   */
  add({ kind, key, once, body, event, bytes }: Message, refusal: RefusedRow): void {
    const kept = body === null || once?.startsWith('=') ? once : null;
    const letter = { ...refusal, kind, key, once: kept, body, event, bytes };
    for (const index of this.#indexes) index.add(letter);
  }

  newest(
    kind: string,
    limit: number,
    { key, after = NEWEST }: DeadLetterFilter,
  ): readonly DeadLetterRow[] {
    const { rows } = firstMessages(this.#before(kind, key, after), limit);
    return rows.map(({ key, id, at, reason, error, body, event }) => {
      return { key, id, at, reason, error, body: body?.slice() ?? null, event };
    });
  }

  count(kind: string): number {
    const isReached = (letter: DeadLetter) => compareStrings(letter.kind, kind) >= 0;
    const isOfKind = (letter: DeadLetter) => letter.kind === kind;
    return this.#newestOfKind.range(isReached, isOfKind, Number.POSITIVE_INFINITY).length;
  }

  /** Removes the oldest matching dead letters, and returns them in id order. */
  take({ kind, key, places, lastId: given }: TakeDeadRequest) {
    const named = places && new Set(places.map(({ at, id }) => `${at} ${id}`));
    const all = [...this.#before(kind, key, NEWEST)].reverse();
    const lastId = given ?? all.reduce((highest, { id }) => Math.max(highest, id), 0);
    const wanted = all.filter(({ at, id }) => id <= lastId && named?.has(`${at} ${id}`) !== false);
    const letters = firstMessages(wanted, DURABLE.maxCleaned).rows.toSorted((a, b) => a.id - b.id);
    this.#remove(letters);
    return { letters, lastId };
  }

  /** Yields the dead letters that are older than `position`, newest first. */
  *#before(
    kind: string,
    key: string | undefined,
    position: DeadLetterPosition,
  ): Generator<DeadLetter> {
    const isReached = (each: DeadLetter) =>
      (compareStrings(each.kind, kind) || byAge(position, each)) > 0;
    for (const letter of this.#newestOfKind.from(isReached)) {
      if (letter.kind !== kind) return;
      if (key === undefined || letter.key === key) yield letter;
    }
  }

  erase(kind: string, key: string): void {
    this.#remove(this.#to(kind, key));
  }

  /**
   * Removes an entity's dead letters whose idempotency key has since been processed. `ids` holds
   * the processed keys with the prefix `=`, such as `=pay-17`. A message that was inserted with
   * plain SQL (it has no `body`) holds only `pay-17`, so the prefix is added for the comparison.
   */
  removeProcessed(kind: string, key: string, ids: readonly string[]): void {
    const hasRun = ({ once, body }: DeadLetter) =>
      once !== null && ids.includes(body ? once : `=${once}`);
    this.#remove(this.#to(kind, key).filter(hasRun));
  }

  #to(kind: string, key: string): readonly DeadLetter[] {
    const compare = (letter: DeadLetter) => byAddressee(letter, { kind, key });
    const isReached = (letter: DeadLetter) => compare(letter) >= 0;
    return this.#byAddressee.range(
      isReached,
      (each) => compare(each) === 0,
      Number.POSITIVE_INFINITY,
    );
  }

  /** Removes dead letters from before the given time, and returns their number. */
  clean(before: number): number {
    return this.#remove(this.#oldestFirst.shift(({ at }) => at < before, DURABLE.maxCleaned));
  }

  #remove(letters: readonly DeadLetter[]): number {
    for (const letter of letters) for (const index of this.#indexes) index.delete(letter);
    return letters.length;
  }
}
