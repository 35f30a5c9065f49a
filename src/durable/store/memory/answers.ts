import { DURABLE } from '../../../limits.ts';
import type { StoredAnswer } from '../entity-store.ts';
import { compareTexts } from '../orders.ts';
import { SortedSet } from './sorted-set.ts';

class AnswerRow {
  readonly entity: string;
  readonly born: number | null;
  readonly id: string;
  readonly print: string;
  readonly until: number;
  answer: Uint8Array;

  constructor(entity: string, { id, print, until, answer }: StoredAnswer, born: number | null) {
    this.entity = entity;
    this.born = born;
    this.id = id;
    this.print = print;
    this.until = until;
    this.answer = new Uint8Array(answer);
  }

  copy(): StoredAnswer {
    return { id: this.id, print: this.print, until: this.until, answer: this.answer.slice() };
  }
}

/** The answers to events that run once. `entity` is a text of the kind and the key. */
export class Answers {
  /** By the entity, then by the id of the answer. */
  readonly #entities = new Map<string, Map<string, AnswerRow>>();
  readonly #byEnd = new SortedSet<AnswerRow>(
    (a, b) => a.until - b.until || compareTexts(a.entity, b.entity) || compareTexts(a.id, b.id),
  );

  get(entity: string): ReadonlyMap<string, AnswerRow> | undefined {
    return this.#entities.get(entity);
  }

  set(entity: string, answer: StoredAnswer, born: number | null): void {
    const rows = this.#entities.get(entity) ?? new Map<string, AnswerRow>();
    const replaced = rows.get(answer.id);
    if (replaced !== undefined) this.#byEnd.delete(replaced);
    const row = new AnswerRow(entity, answer, born);
    this.#entities.set(entity, rows.set(row.id, row));
    this.#byEnd.add(row);
  }

  /** Empties answers with this `born` or with none, or all for null. Returns their number. */
  empty(entity: string, born: number | null, limit: number): number {
    let emptied = 0;
    for (const row of this.#entities.get(entity)?.values() ?? []) {
      if (emptied === limit) break;
      const isOwn = born === null || row.born === null || row.born === born;
      if (row.answer.length === 0 || !isOwn) continue;
      row.answer = new Uint8Array();
      emptied += 1;
    }
    return emptied;
  }

  /** Removes answers that have ended before that time, and returns their number. */
  clean(before: number): number {
    const ended = this.#byEnd.shift(({ until }) => until < before, DURABLE.maxCleaned);
    for (const { entity, id } of ended) {
      const rows = this.#entities.get(entity);
      rows?.delete(id);
      if (rows?.size === 0) this.#entities.delete(entity);
    }
    return ended.length;
  }
}
