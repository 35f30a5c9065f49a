/** The last transitions of an instance, in one small array. */
import type { Position } from './machine-record.ts';

/** The edges of a transition. A number is the index of a lone edge, which also gives the event. */
export type Taken = number | { readonly event: string; readonly edges: readonly number[] };

export interface RecentTransition {
  readonly at: number;
  readonly taken: Taken | null;
  readonly position: Position;
}

const MOST = 8;
const FIELDS = 3;

export class RecentTransitions {
  /** A ring buffer with three items for each transition: its time, its edges and its position. */
  #fields: RecentTransition[keyof RecentTransition][] = [];
  #next = 0;
  #isCut = false;

  /** Whether older transitions have been overwritten. */
  get isCut(): boolean {
    return this.#isCut;
  }

  add(at: number, taken: Taken | null, position: Position): void {
    const fields = this.#fields;
    if (fields.length < MOST * FIELDS) {
      // `push` would make V8 reserve room for sixteen more items.
      this.#fields = [...fields, at, taken, position];
      return;
    }
    this.#isCut = true;
    fields[this.#next] = at;
    fields[this.#next + 1] = taken;
    fields[this.#next + 2] = position;
    this.#next = (this.#next + FIELDS) % fields.length;
  }

  /** The transitions, oldest first. */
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
