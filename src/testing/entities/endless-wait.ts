/**
 * Detects that a `result()` will never resolve because entities keep setting new deadlines. Any
 * entity may still cause the result, so the wait continues while some entity with pending work has
 * had only a few deadlines. An entity that polls forever thus does not abort the wait for another
 * entity's long delay.
 */
import { TEST_ENTITIES } from '../../limits/explore.ts';
import type { TestNode } from './test-node.ts';

const { maxDeadlines, maxResultRounds } = TEST_ENTITIES;
/** A check reads all entities, so it is not made in each round. */
const CHECK_EVERY = 100;

export class EndlessWait {
  readonly #node: TestNode;
  /** How many deadlines each entity had already had when the wait began. */
  readonly #before: ReadonlyMap<string, number>;
  #rounds = 0;

  constructor(node: TestNode) {
    this.#node = node;
    this.#before = new Map(node.deadlines);
  }

  /** Counts a round. Returns the reason if the wait has to end, and otherwise null. */
  next(): string | null {
    this.#rounds += 1;
    if (this.#rounds < maxDeadlines || this.#rounds % CHECK_EVERY !== 0) return null;
    const counts = this.#node.withWork.map((entity) => {
      const count = (this.#node.deadlines.get(entity) ?? 0) - (this.#before.get(entity) ?? 0);
      return { entity, count };
    });
    const [busiest] = counts.sort((a, b) => b.count - a.count);
    const allLoop = (counts.at(-1)?.count ?? 0) >= maxDeadlines;
    if (!allLoop && this.#rounds < maxResultRounds) return null;
    const example = busiest ? ` (${busiest.entity} has had ${busiest.count})` : '';
    return `new deadlines keep coming${example}`;
  }
}
