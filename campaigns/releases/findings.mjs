// Decides which differences between two builds count, and which of them are regressions.

/** A finding must show in this many runs. */
const RUNS = 3;
/**
 * Some applications behave in one of two ways at random, so among hundreds of them, a few look worse
 * three times in a row by chance. A finding that does not show in this many runs is unconfirmed.
 */
export const CONFIRMING_RUNS = 5;

const percent = (share) => `${(100 * share).toFixed(share < 0.1 ? 1 : 0)} %`;
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

/** For a fault whose count varies much between runs: any at all, or far more than before. */
const anyOrFarMore = (old) => (old === 0 ? 0 : 3 * old + 20);

/**
 * `limit` returns the highest value that is not clearly worse than the old release's. A worse value
 * is a regression if the measures in `ifNone` were zero on the old release, and so always if that
 * list is empty. Without `ifNone`, it is always a trade.
 */
const MEASURES = {
  // A caller without any failure is a working program, so a few failures count for more there.
  failed: { limit: (old) => (old === 0 ? 0.03 : old + 0.15), ifNone: ['failed'], show: percent },
  'ran but failed': { limit: (old) => old + 0.15, ifNone: ['failed'], show: percent },
  unfinished: { limit: (old) => old + 0.3, ifNone: ['failed', 'unfinished'], show: percent },
  'failed visits': { limit: (old) => (old === 0 ? 2 : 1.3 * old + 4), ifNone: ['failed visits'] },
  // The caller is told that a retry is safe, and so makes a duplicate.
  'ran but reported as not delivered': { limit: (old) => old, ifNone: [] },
  duplicates: { limit: (old) => old, ifNone: [] },
  'wrong values': { limit: anyOrFarMore, ifNone: [] },
  'reversed within one replica': { limit: anyOrFarMore, ifNone: [] },
  'overtaken on another replica': { limit: anyOrFarMore, ifNone: [] },
  standstill: { limit: (old) => 1.3 * old + 1_000, ifNone: [], show: seconds },
  'false nodeDown': { limit: anyOrFarMore, ifNone: [] },
  crashes: { limit: (old) => old, ifNone: [] },
  duration: { limit: (old) => 1.2 * old + 1_000, show: seconds },
};

/**
 * Returns the measures in which each of `newRuns` is clearly worse than the run of `oldRuns` with
 * the same index. Each finding has the two values of the closest pair, and its verdict.
 */
export function findingsOf(oldRuns, newRuns) {
  return Object.keys(newRuns[0]).flatMap((name) => {
    const [subject, kind] = name.split(': ');
    const { limit, ifNone } = MEASURES[kind];
    const pairs = newRuns.map((run, at) => ({ before: oldRuns[at][name], after: run[name] }));
    const excess = ({ before, after }) => after - limit(before);
    if (!pairs.every((pair) => excess(pair) > 0)) return [];
    const [closest] = pairs.sort((a, b) => excess(a) - excess(b));
    // One stray failure in one run does not make a working program a failing one.
    const worked = oldRuns.filter((run) =>
      ifNone?.every((each) => run[`${subject}: ${each}`] === 0),
    );
    const verdict = worked.length > oldRuns.length / 2 ? 'regression' : 'trade';
    return [{ measure: name, ...closest, verdict }];
  });
}

/** The findings of the first three runs. Those that a later run lacks get the verdict `unconfirmed`. */
export function judge(oldRuns, newRuns) {
  if (oldRuns.length < RUNS) return [];
  const lasting = findingsOf(oldRuns, newRuns);
  return findingsOf(oldRuns, newRuns.slice(0, RUNS)).map(
    (finding) =>
      lasting.find(({ measure }) => measure === finding.measure) ?? {
        ...finding,
        verdict: 'unconfirmed',
      },
  );
}

/** Turns a regression into an exception if one names both its measure and its old release. */
export function withException(finding, beside, exceptions) {
  const exception = exceptions.find(
    (each) => each.beside === beside && each.measure === finding.measure,
  );
  const isCovered = exception !== undefined && finding.verdict === 'regression';
  return isCovered ? { ...finding, verdict: 'exception', exception } : finding;
}

export function showValue(measure, value) {
  const { show = String } = MEASURES[measure.split(': ')[1]];
  return show(value);
}
