/** The last transitions of an instance, in one small array. */
import type { Position } from './machine-record.ts';

/** The edges of a transition. A number alone: one edge, whose event is that of the transition. */
export type Taken = number | { readonly event: string; readonly edges: readonly number[] };

export interface RecentTransition {
  readonly at: number;
  readonly taken: Taken | null;
  readonly position: Position;
}

const MOST = 8;
const FIELDS = 3;

export class RecentTransitions {
  /** Time, edges and states of each transition. Grows to its full length, then the oldest go. */
  #fields: RecentTransition[keyof RecentTransition][] = [];
  #next = 0;
  #isCut = false;

  /** The oldest transitions are gone. */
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
  get all(): readonly RecentTransition[] {
    const fields = [...this.#fields.slice(this.#next), ...this.#fields.slice(0, this.#next)];
    const transitions: RecentTransition[] = [];
    for (let index = 0; index < fields.length; index += FIELDS) {
      const [at, taken, position] = fields.slice(index, index + FIELDS);
      transitions.push({ at, taken, position } as RecentTransition);
    }
    return transitions;
  }
}
