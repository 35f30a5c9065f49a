/** Ends `npm test` with one line that explains its skipped tests. */
import type { Reporter } from 'vitest/node';

/** `notes` has the reason of each skipped test, or undefined if its tag has excluded it. */
export function skipLine(notes: readonly (string | undefined)[]): string {
  const tagged = notes.filter((note) => note === undefined).length;
  const reasons = [...new Set(notes.filter((note) => note !== undefined))].sort();
  const missing =
    reasons.length === 0
      ? 'No prerequisite is missing'
      : `Also skipped, for a missing prerequisite: ${reasons.join('; ')}`;
  return `Skipped ${tagged} tests with the tag slow or full, which \`npx vitest run FOLDER\` runs. ${missing}.`;
}

export const skipReporter: Reporter = {
  onTestRunEnd(modules) {
    const results = modules.flatMap(({ children }) =>
      [...children.allTests()].map((each) => each.result()),
    );
    console.log(
      skipLine(results.filter((each) => each.state === 'skipped').map(({ note }) => note)),
    );
  },
};
