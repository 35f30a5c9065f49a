import type { ReplyTo } from '../../../actors/association/reply-to.ts';

/**
 * Tracks the requests whose `replyTo` an entity has passed to an ordinary actor. Such a `replyTo`
 * works only while the entity is loaded in this process. So the entity stays loaded until each
 * request is answered or has expired.
 */
export class DelegatedRequests {
  /**
   * Each request's expiry, in milliseconds since 1970. The map is created lazily, as most entities
   * never pass on a `replyTo`.
   */
  #until: Map<ReplyTo, number> | null = null;
  /**
   * When the map reaches this size, `add` removes the requests that have ended. The size is then
   * set to about twice the number that remain, so that `add` rarely scans the map.
   */
  #maxSize = 1;

  /** The number of requests, which may include some that have already ended. */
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
