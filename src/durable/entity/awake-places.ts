/**
 * The option `maxAwake` of one kind: who has a place, who waits for one, and who could give way.
 */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../ownership/waits.ts';
import type { Entity } from './entity.ts';

/** A longer wait for a place is reported. Short waits are the purpose of `maxAwake`. */
const PATIENCE_MS = 60_000;

export class AwakePlaces {
  readonly #max: number;
  readonly #awake = new Set<Entity>();
  /** Those that have come to rest, the longest first. Some may have work again. */
  readonly #resting = new Set<Entity>();
  /** In their order. */
  readonly #waiting = new Map<Entity, { readonly since: number; readonly admit: () => void }>();
  readonly #clock: Clock;
  readonly #tell: (entity: Entity) => void;
  readonly #alarm: Alarm;

  /**
   * `tell` gets the first entity that waits for long, and no other until none waits. In the store
   * the unfinished work of a waiting entity looks like running work, and hides the entity's delays.
   */
  constructor(max: number, clock: Clock, tell: (entity: Entity) => void) {
    this.#max = max;
    this.#clock = clock;
    this.#tell = tell;
    this.#alarm = new Alarm(clock, () => this.#look());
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
      if (!this.areWanted) this.#alarm.set(PATIENCE_MS);
      const since = this.#clock.now();
      return new Promise((admit) => void this.#waiting.set(entity, { since, admit }));
    }
    this.#awake.add(entity);
    return null;
  }

  rested(entity: Entity): void {
    this.#resting.delete(entity);
    this.#resting.add(entity);
  }

  leave(entity: Entity): void {
    this.#waiting.get(entity)?.admit();
    this.#waiting.delete(entity);
    this.#resting.delete(entity);
    if (this.#awake.delete(entity)) this.#admitNext();
    if (!this.areWanted) this.#alarm.stop();
  }

  #admitNext(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const [next, { admit }] = first;
    this.#waiting.delete(next);
    this.#awake.add(next);
    admit();
  }

  #look(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const [entity, { since }] = first;
    const leftMs = since + PATIENCE_MS - this.#clock.now();
    if (leftMs > 0) this.#alarm.set(leftMs);
    else this.#tell(entity);
  }
}
