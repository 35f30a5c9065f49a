// Goals for entities. Rates and waits count as ratios to other programs in the same run.

import { judged } from '../support/goals.mjs';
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

/** Judges the goals whose figures were measured. */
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
