/**
 * Turns the actions that a scenario adds with `will` and `may` into moves: outside events that a
 * run can schedule, delay or repeat.
 */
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
  /**
   * The actions that have not settled. Each key is the move that would repeat the action, and each
   * value is the action's name.
   */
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

  /**
   * Schedules the actions that a crash has interrupted again, as a browser or a webhook retries
   * when it gets no response.
   */
  repeatAfterCrash(): void {
    this.#agenda.next.push(...this.#running.keys());
    this.#running.clear();
  }

  /**
   * Marks the latest action as refused. `post` and `send` do not report a refusal to their caller,
   * so the action that caused it has to be guessed.
   */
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
