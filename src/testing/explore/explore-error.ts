import { ReasonError } from '../../errors.ts';

const ADVICE = {
  hints: {
    violation: 'Read the trace, in which "!" marks each fault, and fix the machine.',
    incomplete:
      'Nothing is proven. Raise the bound that the message names, or shrink the scenario.',
    missing_fake: 'Name the logic in setup({ actors }), and add a fake of that name to `steps`.',
    not_deterministic:
      'Keep all that the fakes remember in `world`, use now(self) for the date, and avoid random values, real timers and I/O.',
    stale_replay: 'The machines or the scenario have changed: search again without `replay`.',
    scenario_failed: 'Fix the function of the scenario that the message names.',
  },
  retryable: [],
} as const;

export type ExploreErrorReason = keyof typeof ADVICE.hints;

interface Details {
  readonly invariant?: string;
  readonly trace?: readonly string[];
  readonly ending?: readonly string[];
  readonly replay?: string;
  readonly cause?: unknown;
}

/** `explore` has found a violation, or could not finish its search. */
export class ExploreError extends ReasonError<ExploreErrorReason> {
  readonly code = 'EXPLORE_FAILED';
  /** The name of the violated invariant; null for other reasons. */
  readonly invariant: string | null;
  /** The token that repeats the failed run, for the option `replay`; null without such a run. */
  readonly replay: string | null;
  readonly #trace: readonly string[];

  constructor(reason: ExploreErrorReason, summary: string, details: Details = {}) {
    const { invariant = null, trace = [], ending = [], replay = null } = details;
    const footer = replay === null ? [] : [`Repeat this run with { replay: '${replay}' }`];
    const data = ending.length > 0 ? ['At the end:', ...ending] : [];
    const parts = [[summary], trace, data, footer].filter((lines) => lines.length > 0);
    super(parts.map((lines) => lines.join('\n')).join('\n\n'), reason, ADVICE, details);
    this.invariant = invariant;
    this.replay = replay;
    this.#trace = trace;
  }

  /** The lines of the failed run. A getter, so that test runners do not print them twice. */
  get trace(): readonly string[] {
    return this.#trace;
  }
}
