// The rows and notes of the campaign's report.
import { exactly, unjudged } from '../../harness/goals.mjs';

/** A run in which a process waits for a core for more than this share has measured the host. */
const MAX_CPU_WAIT = 0.2;
/** These are counted on each build, because a fault that two builds share is not a finding. */
const SHARED_FAULTS = [
  'reversed within one replica',
  'overtaken on another replica',
  'wrong values',
  'false nodeDown',
];

export const isStarved = ({ cpuWait }) => cpuWait > MAX_CPU_WAIT;

export const hasVerdict = ({ findings }, verdict) =>
  findings.some((finding) => finding.verdict === verdict);

/** Each result is that of `tryPlan` with the `name` of its case, or has an `error` instead. */
export function summaryOf(results) {
  const ran = results.filter(({ error }) => error === undefined);
  const having = (verdict) => ran.filter((result) => hasVerdict(result, verdict));
  const lists = {
    'cases with a regression': having('regression'),
    'cases that could not run': results.filter(({ error }) => error !== undefined),
    'cases that were short of CPU time': ran.filter(isStarved),
  };
  const [trades, exceptions, unconfirmed] = ['trade', 'exception', 'unconfirmed'].map(having);
  const named = {
    ...lists,
    'cases with a trade': trades,
    'cases with an exception': exceptions,
    'cases with an unconfirmed finding': unconfirmed,
  };
  const tradeShare = (100 * trades.length) / results.length;
  return {
    rows: [
      ...Object.entries(lists).map(([what, list]) => exactly(what, 0, list.length)),
      unjudged('cases', results.length),
      unjudged('cases with a trade (the aim is at most 14.3 %)', tradeShare, '%'),
      unjudged('cases with an exception', exceptions.length),
      unjudged('cases with an unconfirmed finding', unconfirmed.length),
    ],
    notes: [
      ...Object.entries(named)
        .filter(([, list]) => list.length > 0)
        .map(([what, list]) => `${what}: ${list.map(({ name }) => name).join(', ')}`),
      ...SHARED_FAULTS.map(
        (kind) => `unmixed cases with "${kind}" in the first run: ${tally(ran, kind)}`,
      ),
    ],
  };
}

/** For each old release, how many cases had the fault, and which ones had it after the upgrade. */
function tally(results, kind) {
  const occurs = ({ runs }) =>
    Object.entries(runs[0]).some(([name, value]) => name.endsWith(`: ${kind}`) && value > 0);
  const all = results.flatMap(({ name, comparisons }) =>
    comparisons.map((each) => ({ name, ...each })),
  );
  // In a mixed cluster, the fault may come from a node of the old release.
  const unmixed = all.filter(({ before }) => before.plan.notUpgraded.length === 0);
  const counts = [...new Set(unmixed.map(({ before }) => before.name))].map((old) => {
    const own = unmixed.filter(({ before }) => before.name === old);
    const [before, after] = ['before', 'after'].map((side) =>
      own.filter((each) => occurs(each[side])),
    );
    const names = after.length > 0 ? ` (${after.map(({ name }) => name).join(', ')})` : '';
    return `${before.length} on ${old}, and ${after.length} after the upgrade${names}`;
  });
  return counts.join('; ') || 'none';
}
