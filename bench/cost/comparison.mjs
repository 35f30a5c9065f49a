/**
 * By what fraction each count may grow. The other counts also depend on the versions of Node.js and
 * XState, so they never fail the check.
 */
const TOLERANCES = { calls: 0.01, timers: 0, statements: 0 };
const LISTED_FUNCTIONS = 25;

/** Returns a report for each load that costs more than it did. */
export function regressionsOf(saved, costs) {
  return Object.entries(costs).flatMap(([name, { counts, functions }]) => {
    const before = saved[name];
    if (!before) return `One ${name} has no saved counts.`;
    const grown = Object.entries(TOLERANCES)
      .filter(([count, tolerance]) => counts[count] > before.counts[count] * (1 + tolerance))
      .map(([count]) => `${counts[count]} ${count} instead of ${before.counts[count]}`);
    if (grown.length === 0) return [];
    const added = Object.entries(functions)
      .map(([place, calls]) => [place, calls - (before.functions[place] ?? 0)])
      .filter(([, calls]) => calls > 0);
    return `One ${name} takes ${grown.join(', ')}. Added calls:\n${largest(added, LISTED_FUNCTIONS)}`;
  });
}

export function largest(entries, count) {
  return entries
    .toSorted(([, a], [, b]) => b - a)
    .slice(0, count)
    .map(([name, calls]) => `${String(calls).padStart(5)} ${name}`)
    .join('\n');
}
