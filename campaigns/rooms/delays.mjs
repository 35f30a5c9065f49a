// Checks the repeating delay of each machine, by the ticks that the nodes have reported.
import { timeNow } from '../../harness/fleet.mjs';
import { exactly, unjudged } from '../../harness/goals.mjs';
import { TICK_MS } from './machine.mjs';
import { reaches } from './service.mjs';

/** Timers and each move round the remaining time to milliseconds. */
const ROUNDING_MS = 10;

/** Waits for one more tick of each key, because a lost delay would end its ticks. */
export async function delayRows(nodes, keys) {
  const from = timeNow();
  const ticksByKey = () => {
    const ticks = nodes
      .flatMap(({ messages }) => messages.filter(({ type }) => type === 'tick'))
      .sort((a, b) => a.at - b.at);
    return keys.map((key) => ticks.filter((tick) => tick.key === key));
  };
  const silent = () => ticksByKey().filter((ticks) => !ticks.some(({ at }) => at > from));
  await reaches(() => silent().length === 0);

  const steps = ticksByKey().flatMap((ticks) =>
    ticks.slice(1).map((tick, previous) => ({
      rounds: tick.round - ticks[previous].round,
      lateMs: tick.at - ticks[previous].at - TICK_MS,
    })),
  );
  const wrong = steps.filter(({ rounds, lateMs }) => rounds !== 1 || lateMs < -ROUNDING_MS);
  return [
    exactly('delays lost, repeated or early', 0, silent().length + wrong.length),
    unjudged('the latest delay', Math.max(...steps.map(({ lateMs }) => lateMs)), 'ms'),
  ];
}
