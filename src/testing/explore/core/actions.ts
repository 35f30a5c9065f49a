/** Turns the actions of `will` and `may` into moves. */
import { EntityError } from '../../../errors/durable.ts';
import type { Agenda, Move } from './agenda.ts';
import { formatError } from './format.ts';
import type { ScenarioFailure } from './scenario.ts';
import { entryOf, type TraceEntry } from './trace.ts';

const REPEATED = 'it will be repeated';

export class Actions {
  /** The first error of an action that is not a refusal by an entity. */
  failure: ScenarioFailure | null = null;
  /** The names of the actions whose events an entity has refused. */
  readonly refused = new Set<string>();
  /** The actions that have not settled, each as the move that repeats it and its name. */
  readonly #running = new Map<Move, string>();
  readonly #agenda: Agenda;
  readonly #trace: TraceEntry[];
  #latest: string | null = null;

  constructor(agenda: Agenda, trace: TraceEntry[]) {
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

  /** `post` and `send` report no refusal to their caller, so it is blamed on the latest action. */
  blameLatest(): void {
    if (this.#latest !== null) this.refused.add(this.#latest);
  }

  /** `data` stands for the values that the closure `act` may have captured. */
  move(name: string, act: () => unknown, data?: unknown, faults = [REPEATED]): Move {
    const run = (fault: string | undefined) => {
      const repeat = this.move(`${name}, again`, act, data, []);
      if (fault === REPEATED) this.#agenda.late.push({ ...repeat });
      this.#running.set(repeat, name);
      this.#latest = name;
      new Promise((resolve) => resolve(act())).then(
        () => this.#running.delete(repeat),
        (cause) => this.#running.delete(repeat) && this.#fail(name, cause),
      );
    };
    return { type: 'action', name, data, faults: () => faults, run };
  }

  #fail(name: string, cause: unknown): void {
    if (EntityError.is(cause)) {
      this.refused.add(name);
      this.#trace.push(entryOf('note', `"${name}" fails: ${reasonOf(cause)}`));
    } else this.failure ??= { summary: `"${name}" threw: ${formatError(cause)}`, cause };
  }
}

function reasonOf({ entity, reason, cause }: EntityError): string {
  if (reason === 'threw') return `the machine of ${entity} threw "${formatError(cause)}"`;
  return `${reason} at ${entity}${reason === 'no_transition' ? `: ${formatError(cause)}` : ''}`;
}
