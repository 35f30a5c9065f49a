/**
 * Tells a corrected index or sort from one that reads the clock or a random number. Both differ
 * from their stored values, but rewriting the latter would destroy values such as the time of the
 * last write.
 */
import type { Clock } from '../../ports.ts';
import { fieldNames, fieldsFrom } from '../entity/kind/indexed-fields.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { Fields } from '../store/search.ts';
import { pause } from '../support/timers.ts';

/** The samples span more than a second, so that a time in whole seconds changes. */
const SAMPLES = 20;
const SAMPLE_INTERVAL_MS = 55;

export class CorrectedIndexes {
  readonly #kind: EntityKind;
  readonly #clock: Clock;
  /** By field. Each is sampled once in a scan, with the first entity whose value differs. */
  readonly #isStable = new Map<string, Promise<boolean>>();

  constructor(kind: EntityKind, clock: Clock) {
    this.#kind = kind;
    this.#clock = clock;
  }

  /** Whether `present`, which is computed from `context`, should replace the stored values. */
  async differ(context: unknown, stored: Fields = {}, present: Fields = {}): Promise<boolean> {
    for (const name of fieldNames(this.#kind)) {
      // Null means that the function has failed, which must not erase a stored value.
      const value = present[name] ?? null;
      if (value === null || value === stored[name]) continue;
      if (stored[name] === null) return true;
      if (!this.#isStable.has(name)) this.#isStable.set(name, this.#keeps(name, value, context));
      if (await this.#isStable.get(name)) return true;
    }
    return false;
  }

  async #keeps(name: string, value: string, context: unknown): Promise<boolean> {
    for (let sample = 0; sample < SAMPLES; sample += 1) {
      await pause(this.#clock, SAMPLE_INTERVAL_MS);
      if (fieldsFrom(this.#kind, context, () => {})?.[name] !== value) return false;
    }
    return true;
  }
}
