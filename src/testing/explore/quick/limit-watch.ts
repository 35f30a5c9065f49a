/** Tells whether a limit could make an attempt wait. In doubt, it says so. */
import { isLimited } from '../../../durable/machine/attempts.ts';
import { fieldsOf } from '../../../fields.ts';
import type { FakedStep } from '../core/faked-kinds.ts';

interface Start {
  /** The name of the limit, or undefined for a step with only `concurrency`. */
  readonly owner: unknown;
  readonly atMs: number;
  holdsPermit: boolean;
}

export class LimitWatch {
  readonly #starts: Start[] = [];
  readonly #reached: (reason: string) => void;

  constructor(reached: (reason: string) => void) {
    this.#reached = reached;
  }

  /** Notes the start of an attempt, and returns a function that frees its permit. */
  start(step: FakedStep, nowMs: number): (() => void) | null {
    if (!isLimited({ ...step, run: async () => {} })) return null;
    const { name, graceMs: _, concurrency, perGroup, rate, ...others } = fieldsOf(step.limit);
    // Groups are counted together, as are all steps with `concurrency`, which may share one logic.
    const start = { owner: name, atMs: nowMs, holdsPermit: true };
    this.#starts.push(start);
    const starts = this.#starts.filter(({ owner }) => owner === name);
    const open = starts.filter(({ holdsPermit }) => holdsPermit).length;
    const isFull = [step.concurrency, concurrency, perGroup].some((most) => open > Number(most));
    const isTooFast = [rate ?? []].flat().some((window) => {
      const { count, perMs } = fieldsOf(window);
      return starts.filter(({ atMs }) => nowMs - atMs <= Number(perMs)).length > Number(count);
    });
    if (isFull || isTooFast || Object.values(others).some(Boolean)) {
      this.#reached(`${step.name} may have to wait for a permit`);
    }
    return () => {
      start.holdsPermit = false;
    };
  }

  /** The permits of a cluster-wide limit outlive their process, and those of a node do not. */
  crashed(): void {
    for (const start of this.#starts) start.holdsPermit &&= start.owner !== undefined;
  }
}
