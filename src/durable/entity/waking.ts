/**
 * Paces the waking of entities that nobody asks: those that are due, or have messages. After a
 * downtime these may be millions, which must not all be in memory at once.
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

interface Sleeper {
  readonly kind: string;
  readonly key: string;
  hasRows: boolean;
}

/** Wakes the entity. Null when this node does not serve it. */
type Wake = (kind: string, key: string, hasRows: boolean) => Entity | null;

export class Waking {
  readonly #clock: Clock;
  readonly #wake: Wake;
  /** By `kind/key`, in their order. */
  readonly #waiting = new Map<string, Sleeper>();
  /** With the time of their waking, in that order. */
  readonly #woken = new Map<Entity, number>();
  readonly #alarm: Alarm;
  #whenRoom: (() => void)[] = [];
  #isWaking = false;

  constructor(clock: Clock, wake: Wake) {
    this.#clock = clock;
    this.#wake = wake;
    this.#alarm = new Alarm(clock, () => this.#losePatience());
  }

  get hasBacklog(): boolean {
    return this.#waiting.size > 0;
  }

  /** False when too many wait. */
  add(kind: string, key: string, hasRows: boolean): boolean {
    const id = `${kind}/${key}`;
    const known = this.#waiting.get(id);
    if (known) known.hasRows ||= hasRows;
    else if (this.#waiting.size >= MAX_WAITING) return false;
    else this.#waiting.set(id, { kind, key, hasRows });
    this.#wakeNext();
    return true;
  }

  /** Resolves when few wait, so that the next page of a look has room. */
  room(): Promise<void> {
    if (this.#waiting.size <= AT_ONCE) return Promise.resolve();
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
    for (const [id, { kind, key, hasRows }] of this.#waiting) {
      if (this.#woken.size >= AT_ONCE) break;
      this.#waiting.delete(id);
      const entity = this.#wake(kind, key, hasRows);
      if (entity && !this.#woken.has(entity)) this.#woken.set(entity, this.#clock.now());
    }
    this.#isWaking = false;
    if (this.hasBacklog) this.#alarm.setWithin(PATIENCE_MS / 10);
    else this.#alarm.stop();
    if (this.#waiting.size <= AT_ONCE) for (const resolve of this.#whenRoom.splice(0)) resolve();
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
