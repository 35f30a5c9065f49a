/**
 * Enforces the option `maxAwake`, which limits how many entities of one kind are loaded at once.
 * Each loaded entity holds one slot. If all slots are taken, an idle entity is unloaded to free
 * one, or else the new entity waits.
 */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { Entity } from '../entity/entity.ts';

/**
 * An entity that waits longer than this for a `maxAwake` slot is reported. Shorter waits are
 * normal.
 */
const REPORT_AFTER_MS = 60_000;

export class AwakeSlots {
  readonly #max: number;
  readonly #awake = new Set<Entity>();
  /**
   * The entities that have become idle, longest idle first. Some may have become busy again since.
   */
  readonly #idle = new Set<Entity>();
  /** The entities that wait for a slot, in arrival order. */
  readonly #waiting = new Map<Entity, { readonly since: number; readonly admit: () => void }>();
  readonly #clock: Clock;
  readonly #report: (entity: Entity) => void;
  readonly #alarm: Alarm;

  /**
   * `report` is called for the first entity that waits too long for a slot, and not again until no
   * entity waits. Nothing else reveals such a wait: in the store, a waiting entity looks the same
   * as a running one.
   */
  constructor(max: number, clock: Clock, report: (entity: Entity) => void) {
    this.#max = max;
    this.#clock = clock;
    this.#report = report;
    this.#alarm = new Alarm(clock, () => this.#checkLongestWait());
  }

  get areWanted(): boolean {
    return this.#waiting.size > 0;
  }

  isWaiting(entity: Entity): boolean {
    return this.#waiting.has(entity);
  }

  /**
   * Requests a `maxAwake` slot. Returns null if the entity gets one at once, or else a promise that
   * resolves when it does.
   */
  enter(entity: Entity): Promise<void> | null {
    for (const idle of this.#idle) {
      if (this.#awake.size < this.#max) break;
      this.#idle.delete(idle);
      idle.trySleep(true);
    }
    if (this.#awake.size >= this.#max) {
      if (!this.areWanted) this.#alarm.set(REPORT_AFTER_MS);
      const since = this.#clock.now();
      return new Promise((admit) => void this.#waiting.set(entity, { since, admit }));
    }
    this.#awake.add(entity);
    return null;
  }

  rested(entity: Entity): void {
    this.#idle.delete(entity);
    this.#idle.add(entity);
  }

  leave(entity: Entity): void {
    this.#waiting.get(entity)?.admit();
    this.#waiting.delete(entity);
    this.#idle.delete(entity);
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

  #checkLongestWait(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const [entity, { since }] = first;
    const leftMs = since + REPORT_AFTER_MS - this.#clock.now();
    if (leftMs > 0) this.#alarm.set(leftMs);
    else this.#report(entity);
  }
}
