// The seeds that the simulated campaigns play when no option names others. Each plays its fixed
// seeds, which must find its planted bugs, and as many seeds that no earlier version has played.
import { exactly } from '../harness/goals.mjs';
import { LAST_FIXED_SEED, versionSeeds } from '../harness/version-seeds.mjs';

/** The fixed seeds of a campaign go from 1 to this number. */
export const FIXED_SEEDS = {
  simulation: 1_000,
  model: 100,
  swarm: 1_000,
  topics: 500,
  moves: 1_000,
  deploys: 100,
  queues: 100,
};

/**
 * The ranges of seeds to play. The new seeds come first, because they are more likely to fail.
 *
 * @param {keyof typeof FIXED_SEEDS} campaign
 * @param {[first: number, last: number]} [chosen] The range from the command line, if it has one.
 */
export function rangesOf(campaign, chosen) {
  const count = FIXED_SEEDS[campaign];
  return chosen ? [chosen] : [versionSeeds(count), [1, count]];
}

export function seedsIn(ranges) {
  return ranges.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, at) => first + at),
  );
}

export function describeRanges(ranges) {
  return ranges.map(([first, last]) => `${first} to ${last}`).join(' and ');
}

/** Rows for a report, which fail unless each seed of the ranges is among the `played` ones. */
export function playedRows(ranges, played) {
  return ranges.map(([first, last]) =>
    exactly(
      first > LAST_FIXED_SEED ? 'new seeds played' : 'fixed seeds played',
      last - first + 1,
      played.filter((seed) => seed >= first && seed <= last).length,
    ),
  );
}
