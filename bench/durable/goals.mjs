// Goals for entities. Rates and waits count as ratios to other programs in the same run.
import { ratioOf } from './rates.mjs';
import { RIVAL_NAMES } from './rivals.mjs';

const RATIOS = [
  { figure: 'p50Ms', callers: 1, base: 'upsert', atMost: 2 },
  ...RIVAL_NAMES.flatMap((base) =>
    [1, 10, 100, 1_000].map((callers) => ({ figure: 'perSecond', callers, base, atLeast: 1 })),
  ),
];
const NAMES = { p50Ms: 'p50', perSecond: 'events/s' };
const WAKE_MS = 10;

/** The results for what was measured. */
export function goalsOf(rates, sleepers) {
  const goals = RATIOS.flatMap(({ figure, callers, base, ...bounds }) => {
    const ratio = ratioOf(rates, figure, callers, 'chartmesh', base);
    const says = `${NAMES[figure]} of ${callers} callers / ${base}`;
    return ratio === null ? [] : [judged(says, ratio, bounds)];
  });
  if (sleepers === undefined) return goals;
  const woken = judged('ms to wake an entity', { measured: sleepers.wakeMs }, { atMost: WAKE_MS });
  return [...goals, woken];
}

export function judged(says, found, { atMost, atLeast }) {
  const goal = atMost === undefined ? `at least ${atLeast}` : `at most ${atMost}`;
  const ok = atMost === undefined ? found.measured >= atLeast : found.measured <= atMost;
  return { says, ...found, goal, ok };
}

/** Prints the verdicts. A missed goal makes the process exit with 1. */
export function showGoals(goals) {
  for (const { says, measured, from, to, goal, ok } of goals) {
    const range = from === undefined ? '' : ` (${from.toFixed(2)} to ${to.toFixed(2)})`;
    console.log(`${ok ? 'ok' : 'MISSED'}: ${says}: ${measured.toFixed(2)}${range}, ${goal}`);
  }
  if (goals.some(({ ok }) => !ok)) process.exitCode = 1;
}
