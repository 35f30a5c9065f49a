export interface Bug {
  readonly name: string;
  readonly edits: readonly { file: string; find: string; replace: string }[];
  /** The rule that must fire. By default, any rule may find the bug. */
  readonly rule?: string;
  /** Must find a bug that the seeds do not reach. */
  readonly test?: { readonly file: string; readonly title: string };
}

export interface Failure {
  readonly seed: number;
  readonly findings: readonly (readonly [rule: string, detail: string])[];
}

/** The rule and the seed that found each bug in the recorded run, by the name of the bug. */
type Finds = ReadonlyMap<string, { readonly rule: string; readonly seed: number }>;

export interface Campaign {
  /** The program to bundle. */
  readonly entry: string;
  /** The seeds in which each bug must be found. */
  readonly seeds: readonly [first: number, last: number];
  /**
   * Plays the seeds on a bundle until one fails. It may leave out parts of what the ordinary
   * campaign plays. It must add nothing, or that campaign could miss a bug that counts as found.
   */
  play(file: string, seeds: readonly [number, number], bug: Bug): Promise<Failure | null>;
  readonly recorded?: Finds;
}

export function findBugs(
  bugs: readonly Bug[],
  campaign: Campaign,
): Promise<{ what: string; goal: string; measured: string; ok: boolean }[]>;
export function chosenBugs(
  bugs: readonly Bug[],
  recorded: Finds,
  options: { readonly only?: string; readonly rule?: string },
): Bug[];
