/**
 * How many runs of each action or event type a process checks for mistakes. The first run alone
 * could miss one, as when an action mutates a field but sets it to the value that it already has.
 */
const WATCHED_RUNS = 10;
/** Event types can contain ids, so their number needs a bound. */
const WATCHED_NAMES = 1_000;

/** Returns a function that counts a run under a name, and says whether to check that run. */
export function firstRuns(maxRuns = WATCHED_RUNS): (name: string | undefined) => boolean {
  const counts = new Map<string | undefined, number>();
  return (name) => {
    const runs = counts.get(name) ?? (counts.size < WATCHED_NAMES ? 0 : maxRuns);
    if (runs < maxRuns) counts.set(name, runs + 1);
    return runs < maxRuns;
  };
}
