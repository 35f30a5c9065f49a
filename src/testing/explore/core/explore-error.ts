import { ReasonError } from '../../../errors.ts';
import { lineOf, mermaidOf, type TraceEntry } from './trace.ts';

const ADVICE = {
  hints: {
    violation:
      'Read the trace, in which "!" marks each fault and "?" each choice, and fix the machine.',
    incomplete:
      'The search did not finish, so it proves nothing. Raise the bound that the message names, or shrink the scenario.',
    missing_fake: 'Name the logic in setup({ actors }), and add a fake of that name to `steps`.',
    not_deterministic:
      'Keep all state of the fakes in `world`, use now(self) for the date, and avoid random values, real timers and I/O.',
    stale_replay:
      'The machines or the scenario have changed: search again without `replay` and `only`.',
    scenario_failed: 'Fix the function of the scenario that the message names.',
  },
  retryable: [],
} as const;

/**
 * - `violation`: an invariant returned false.
 * - `incomplete`: the search reached `maxRuns`, or a run did not end within 300 moves.
 * - `missing_fake`: some actor logic has no fake, or cannot have one because the machine does not
 *   refer to it by name.
 * - `not_deterministic`: two runs with the same faults behaved differently, for example because of
 *   `Date.now()` or `Math.random()`.
 * - `stale_replay`: the faults of `replay` or `only` no longer occur in this scenario.
 * - `scenario_failed`: a function of the scenario threw the error in `cause` or did not finish, or
 *   a `when` condition was never true.
 */
export type ExploreErrorReason = keyof typeof ADVICE.hints;

interface Details {
  readonly invariant?: string;
  readonly entries?: readonly TraceEntry[];
  readonly ending?: readonly string[];
  readonly replay?: string;
  readonly only?: readonly string[];
  readonly cause?: unknown;
}

/** `explore` has found a violation, or could not finish its search. */
export class ExploreError extends ReasonError<ExploreErrorReason> {
  readonly code = 'EXPLORE_FAILED';
  /** The name of the violated invariant; null for other reasons. */
  readonly invariant: string | null;
  /** The token that repeats the failed run, for the option `replay`; null without such a run. */
  readonly replay: string | null;
  /** The faults and choices of the failed run, for the option `only`; null without such a run. */
  readonly only: readonly string[] | null;
  readonly #entries: readonly TraceEntry[];
  readonly #trace: readonly string[];

  constructor(reason: ExploreErrorReason, summary: string, details: Details = {}) {
    const { invariant = null, entries = [], ending = [], replay = null, only = null } = details;
    const trace = entries.map(lineOf);
    const footer = [
      ...(replay === null ? [] : [`Repeat this run with { replay: '${replay}' }`]),
      ...(only?.length
        ? [`Keep it as a test with { only: [${only.map(quoted).join(', ')}] }`]
        : []),
    ];
    const data = ending.length > 0 ? ['At the end:', ...ending] : [];
    const parts = [[summary], trace, data, footer].filter(({ length }) => length > 0);
    super(parts.map((lines) => lines.join('\n')).join('\n\n'), reason, ADVICE, details);
    this.invariant = invariant;
    this.replay = replay;
    this.only = only;
    this.#entries = entries;
    this.#trace = trace;
  }

  /**
   * What happened in the failed run, as lines of text. It is a getter, so that test runners do not
   * print the trace twice.
   */
  get trace(): readonly string[] {
    return this.#trace;
  }

  /** The failed run as data, with one entry for each line of `trace`. */
  get entries(): readonly TraceEntry[] {
    return this.#entries;
  }

  /** The failed run as the source of a Mermaid sequence diagram. */
  get mermaid(): string {
    return mermaidOf(this.#entries);
  }
}

function quoted(text: string): string {
  return /['\\\p{Cc}]/u.test(text) ? JSON.stringify(text) : `'${text}'`;
}

/**
 * The error for two runs with the same faults that differ. `difference` contains the first
 * differing line of each run.
 */
export function notDeterministic(
  entries: readonly TraceEntry[],
  difference: readonly string[] = [],
): ExploreError {
  const summary = 'The scenario is not deterministic: two runs with the same faults differ';
  return new ExploreError('not_deterministic', [summary, ...difference].join('\n'), { entries });
}
