/** The last steps of an instance, in one small array. */
import type { Position } from './machine-record.ts';

/** The edges of a step. A number alone: one edge, whose event is that of the step. */
export type Taken = number | { readonly event: string; readonly edges: readonly number[] };

export interface Step {
  readonly at: number;
  readonly taken: Taken | null;
  readonly position: Position;
}

const MOST = 8;
const FIELDS = 3;

export class Steps {
  /** Time, edges and states of each step. Grows to its full length, then the oldest go. */
  #fields: Step[keyof Step][] = [];
  #next = 0;
  #isCut = false;

  /** The oldest steps are gone. */
  get isCut(): boolean {
    return this.#isCut;
  }

  add(at: number, taken: Taken | null, position: Position): void {
    const fields = this.#fields;
    if (fields.length < MOST * FIELDS) {
      // `push` would reserve room for sixteen more.
      this.#fields = [...fields, at, taken, position];
      return;
    }
    this.#isCut = true;
    fields[this.#next] = at;
    fields[this.#next + 1] = taken;
    fields[this.#next + 2] = position;
    this.#next = (this.#next + FIELDS) % fields.length;
  }

  /** The oldest comes first. */
  get all(): readonly Step[] {
    const fields = [...this.#fields.slice(this.#next), ...this.#fields.slice(0, this.#next)];
    const steps: Step[] = [];
    for (let index = 0; index < fields.length; index += FIELDS) {
      const [at, taken, position] = fields.slice(index, index + FIELDS);
      steps.push({ at, taken, position } as Step);
    }
    return steps;
  }
}
