/**
 * Paces the waking of entities that nobody asks: those that are due, or have messages. After a
 * downtime these may be millions, which must not all be in memory at once. Each kind has its own
 * pace, so that the backlog of one holds up no other.
 */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../ownership/waits.ts';
import type { Entity } from './entity.ts';

/** Entities that are getting on with their work: enough to fill the statements of a store. */
const AT_ONCE = 1_000;
/**
 * An entity whose promise takes longer makes room for the next one. It may wait for an entity that
 * has yet to wake.
 */
const PATIENCE_MS = 1_000;
/** Keys that wait, some 200 bytes each. The store has the others, and the next look finds them. */
const MAX_WAITING = 20_000;

/** Wakes the entity. Null when this node does not serve it. */
type Wake = (key: string, hasRows: boolean) => Entity | null;

export class Waking {
  readonly #clock: Clock;
  readonly #wake: Wake;
  readonly #awake: (key: string) => Entity | undefined;
  /** By key, in their order: whether the inbox has rows for the entity. */
  readonly #waiting = new Map<string, boolean>();
  /** With the time of their waking, in that order. */
  readonly #woken = new Map<Entity, number>();
  readonly #alarm: Alarm;
  #whenRoom: (() => void)[] = [];
  #isWaking = false;

  constructor(clock: Clock, wake: Wake, awake: (key: string) => Entity | undefined) {
    this.#clock = clock;
    this.#wake = wake;
    this.#awake = awake;
    this.#alarm = new Alarm(clock, () => this.#losePatience());
  }

  get hasBacklog(): boolean {
    return this.#waiting.size > 0;
  }

  /** False when too many wait. */
  add(key: string, hasRows: boolean): boolean {
    const awake = this.#awake(key);
    if (awake) awake.look(hasRows);
    else if (this.#waiting.size >= MAX_WAITING && !this.#waiting.has(key)) return false;
    else {
      this.#waiting.set(key, hasRows || this.#waiting.get(key) === true);
      this.#wakeNext();
    }
    return true;
  }

  /** Few wait, so that the next page of a look fits. */
  get hasRoom(): boolean {
    return this.#waiting.size <= AT_ONCE;
  }

  /** Resolves when that is so. */
  room(): Promise<void> {
    if (this.hasRoom) return Promise.resolve();
    return new Promise((resolve) => this.#whenRoom.push(resolve));
  }

  /** The entity has done its work, or is gone. */
  done(entity: Entity): void {
    if (this.#woken.delete(entity)) this.#wakeNext();
  }

  stop(): void {
    this.#waiting.clear();
    this.#woken.clear();
    this.#wakeNext();
  }

  #wakeNext(): void {
    // A new entity may put another one to sleep, which calls `done`.
    if (this.#isWaking) return;
    this.#isWaking = true;
    for (const [key, hasRows] of this.#waiting) {
      if (this.#woken.size >= AT_ONCE) break;
      this.#waiting.delete(key);
      const entity = this.#wake(key, hasRows);
      if (entity && !this.#woken.has(entity)) this.#woken.set(entity, this.#clock.now());
    }
    this.#isWaking = false;
    if (this.hasBacklog) this.#alarm.setWithin(PATIENCE_MS / 10);
    else this.#alarm.stop();
    if (this.hasRoom) for (const resolve of this.#whenRoom.splice(0)) resolve();
  }

  /** Entities that wait for the store, or for a place, keep theirs: more would only wait, too. */
  #losePatience(): void {
    const before = this.#clock.now() - PATIENCE_MS;
    for (const [entity, at] of this.#woken) {
      if (at > before) break;
      if (!entity.isHeldUp) this.#woken.delete(entity);
    }
    this.#wakeNext();
  }
}
