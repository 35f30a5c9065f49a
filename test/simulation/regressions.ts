import { readFileSync } from 'node:fs';
import type { Plan } from './plan.ts';

/**
 * Clusters and faults that once violated an invariant, saved as they were drawn: the plan of a seed
 * can change, but these do not.
 */
export interface Regression {
  /** The seed of its plan, which is stored in `plans`. */
  readonly seed: number;
  /** What went wrong in the program, or in a rule. */
  readonly what: string;
}

export function planOfRegression({ seed }: Regression): Plan {
  return JSON.parse(readFileSync(new URL(`plans/${seed}.json`, import.meta.url), 'utf8'));
}

export const REGRESSIONS: readonly Regression[] = [
  { seed: 43, what: 'a deadline that rounds to this very moment made the sweep spin' },
  { seed: 62, what: 'a probe that had to wait for its turn dialled a node that had left' },
  { seed: 456, what: 'of two nodes forgotten at once, one was dialled in the place of the other' },
  {
    seed: 6,
    what: 'a new life met by an own dial took the place of the former, and nobody was told',
  },
  {
    seed: 45,
    what: 'a dial gave its place to the next before it was over, so there was one too many',
  },
  { seed: 10, what: 'a new life that met the other side by two crossing dials was let in twice' },
  { seed: 288, what: 'a link was renewed with a life that was dialling at the same moment' },
  {
    seed: 931,
    what: 'what a peer said of a link that was renewed without a greeting went unheard',
  },
  { seed: 759, what: 'a node that was stopping dialled once more after a refusal as stale' },
  { seed: 33, what: 'secrets changed during a handshake, and its session was named after another' },
  { seed: 81, what: 'a witness answered over a link that another one had replaced' },
  { seed: 653, what: 'a witness was asked over a link that another one was replacing' },
  { seed: 26, what: 'the end of an actor was lost with a link, and its name stayed for ever' },
  {
    seed: 423,
    what: 'one message beyond the limit of a queue cut the link that it was to wait for',
  },
  { seed: 1021, what: 'of two renewals the first was heard last, and taken for the later one' },
  { seed: 1505, what: 'the rule E6 did not let an isolated node end its own old lease' },
  { seed: 431, what: 'the rule D4 expected an answer of a witness that was too far away' },
  { seed: 300000015, what: 'the audit of entities outlasted its time on slow links, and hung' },
  { seed: 300000941, what: 'a rule demanded that a node dial the address that it advertises' },
  { seed: 300000026, what: 'gossip about a run that had crashed was reported as a name conflict' },
];
