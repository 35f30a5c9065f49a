/**
 * The option `maxAwake` of one kind: who has a place, who waits for one, and who could give way.
 */
import type { Entity } from './entity.ts';

export class AwakePlaces {
  readonly #max: number;
  readonly #awake = new Set<Entity>();
  /** Those that have come to rest, the longest first. Some may have work again. */
  readonly #resting = new Set<Entity>();
  /** In their order. */
  readonly #waiting = new Map<Entity, () => void>();

  constructor(max: number) {
    this.#max = max;
  }

  get areWanted(): boolean {
    return this.#waiting.size > 0;
  }

  /** Resolves when the entity has a place; null: it has one now. */
  enter(entity: Entity): Promise<void> | null {
    for (const resting of this.#resting) {
      if (this.#awake.size < this.#max) break;
      this.#resting.delete(resting);
      resting.trySleep();
    }
    if (this.#awake.size >= this.#max) {
      return new Promise((resolve) => void this.#waiting.set(entity, resolve));
    }
    this.#awake.add(entity);
    return null;
  }

  rested(entity: Entity): void {
    this.#resting.delete(entity);
    this.#resting.add(entity);
  }

  leave(entity: Entity): void {
    this.#waiting.get(entity)?.();
    this.#waiting.delete(entity);
    this.#resting.delete(entity);
    if (!this.#awake.delete(entity)) return;
    for (const [next, admit] of this.#waiting) {
      this.#waiting.delete(next);
      this.#awake.add(next);
      return admit();
    }
  }
}
