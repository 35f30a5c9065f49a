/** Turns the actions of `will` and `may` into moves. */
import { EntityError } from '../../errors/durable.ts';
import type { Agenda, Move } from './agenda.ts';

const REPEATED = 'it will be repeated';

export class Actions {
  /** The first error of an action that is not a refusal by an entity. */
  failure: { readonly name: string; readonly cause: unknown } | null = null;
  /** The actions that have not settled, each as the move that repeats it. */
  readonly #running = new Set<Move>();
  readonly #agenda: Agenda;
  readonly #trace: string[];

  constructor(agenda: Agenda, trace: string[]) {
    this.#agenda = agenda;
    this.#trace = trace;
  }

  get fingerprint(): unknown {
    return [...this.#running].map(({ name }) => name);
  }

  /** A caller that gets no response tries again, as a browser or a webhook does. */
  repeatAfterCrash(): void {
    this.#agenda.next.push(...this.#running);
    this.#running.clear();
  }

  move(name: string, act: () => unknown, faults: readonly string[] = [REPEATED]): Move {
    const run = (fault: string | undefined) => {
      const repeat = this.move(`${name}, again`, act, []);
      if (fault === REPEATED) this.#agenda.late.push({ ...repeat });
      this.#running.add(repeat);
      new Promise((resolve) => resolve(act())).then(
        () => this.#running.delete(repeat),
        (cause) => {
          if (!this.#running.delete(repeat)) return;
          if (EntityError.is(cause)) this.#trace.push(`    "${name}" fails: ${cause.reason}`);
          else this.failure ??= { name, cause };
        },
      );
    };
    return { name, faults: () => faults, run };
  }
}
