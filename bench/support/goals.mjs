// A missed goal may be due to the machine, so it is only printed. A benchmark exits with 1 for a
// regression, or by throwing at a wrong result.

/** Runs of the same code differ by a tenth. */
const NOISE = 0.1;

/**
 * Compares `found.measured` with a bound. Two sorts of figures can show a regression:
 * - `ofRelease`: a ratio to a release in the same run, if it is worse than 1 by more than the noise.
 * - `isCount`: a count that does not depend on the machine, if it misses its bound.
 */
export function judged(says, found, { atMost, atLeast, ofRelease = false, isCount = false }) {
  const { measured } = found;
  const goal = atMost === undefined ? `at least ${atLeast}` : `at most ${atMost}`;
  const ok = atMost === undefined ? measured >= atLeast : measured <= atMost;
  const isWorse = atMost === undefined ? measured < 1 - NOISE : measured > 1 + NOISE;
  return { says, ...found, goal, ok, isRegression: !ok && (isCount || (ofRelease && isWorse)) };
}

/** Prints the verdicts, and sets the exit code if one is a regression. */
export function showGoals(goals) {
  for (const { says, measured, from, to, goal, ok, isRegression } of goals) {
    const range = from === undefined ? '' : ` (${from.toFixed(2)} to ${to.toFixed(2)})`;
    const failure = isRegression ? 'REGRESSION' : 'MISSED';
    console.log(`${ok ? 'ok' : failure}: ${says}: ${measured.toFixed(2)}${range}, ${goal}`);
    if (isRegression) process.exitCode = 1;
  }
}
