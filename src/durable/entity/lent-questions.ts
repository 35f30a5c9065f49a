import type { ReplyTo } from '../../actors/association/reply-to.ts';

/**
 * The questions that an entity has passed on to actors outside. Their references lead to this
 * process, so the entity stays awake until each has its answer or its time is over.
 */
export class LentQuestions {
  /**
   * With their ends in milliseconds since 1970. Null until there is one: most entities have none.
   */
  #until: Map<ReplyTo, number> | null = null;
  /** Those that are over are looked for at this size. */
  #maxSize = 1;

  /** Some may be over. */
  get size(): number {
    return this.#until?.size ?? 0;
  }

  add(replyTo: ReplyTo, until: number, now: number): void {
    this.#until ??= new Map();
    if (this.#until.size >= this.#maxSize) this.areOpen(now);
    this.#until.set(replyTo, until);
  }

  areOpen(now: number): boolean {
    if (this.#until === null) return false;
    for (const [replyTo, until] of this.#until) {
      if (until <= now) replyTo.cancel();
      if (replyTo.isDone) this.#until.delete(replyTo);
    }
    this.#maxSize = 2 * this.#until.size + 1;
    return this.#until.size > 0;
  }

  cancelAll(): void {
    this.areOpen(Number.POSITIVE_INFINITY);
  }
}
