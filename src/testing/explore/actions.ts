/** Turns the actions of `will` and `may` into moves. */
import { EntityError } from '../../errors/durable.ts';
import type { Agenda, Move } from './agenda.ts';
import { formatError } from './format.ts';
import type { ScenarioFailure } from './scenario.ts';

const REPEATED = 'it will be repeated';

export class Actions {
  /** The first error of an action that is not a refusal by an entity. */
  failure: ScenarioFailure | null = null;
  /** The actions that have not settled, each as the move that repeats it and its name. */
  readonly #running = new Map<Move, string>();
  readonly #agenda: Agenda;
  readonly #trace: string[];

  constructor(agenda: Agenda, trace: string[]) {
    this.#agenda = agenda;
    this.#trace = trace;
  }

  get fingerprint(): unknown {
    return [...this.#running.keys()].map(({ name, data }) => [name, data]);
  }

  /** The names of the actions that have not settled. */
  get running(): readonly string[] {
    return [...this.#running.values()];
  }

  /** A caller that gets no response tries again, as a browser or a webhook does. */
  repeatAfterCrash(): void {
    this.#agenda.next.push(...this.#running.keys());
    this.#running.clear();
  }

  /** `data` stands for the values that the closure `act` may have captured. */
  move(name: string, act: () => unknown, data?: unknown, faults = [REPEATED]): Move {
    const run = (fault: string | undefined) => {
      const repeat = this.move(`${name}, again`, act, data, []);
      if (fault === REPEATED) this.#agenda.late.push({ ...repeat });
      this.#running.set(repeat, name);
      new Promise((resolve) => resolve(act())).then(
        () => this.#running.delete(repeat),
        (cause) => {
          if (!this.#running.delete(repeat)) return;
          if (EntityError.is(cause)) this.#trace.push(`    "${name}" fails: ${reasonOf(cause)}`);
          else this.failure ??= { summary: `"${name}" threw: ${formatError(cause)}`, cause };
        },
      );
    };
    return { name, data, faults: () => faults, run };
  }
}

function reasonOf({ reason, cause }: EntityError): string {
  return reason === 'threw' ? `the machine threw "${formatError(cause)}"` : reason;
}
