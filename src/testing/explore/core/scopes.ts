/** The ways to select the runs of a search. */
import type { Scope } from './choices.ts';

/** All runs with at most these numbers of faults and choices. */
export function withinBudget(faults: number, choices: number): Scope {
  return {
    admits: (plan, { cost }) =>
      cost === null || (cost === 'fault' ? plan.faults < faults : plan.choices < choices),
    stageOf: () => 0,
  };
}

/** The runs with the named faults and choices in this order, each wherever it can occur. */
export function withNames(names: readonly string[]): Scope {
  return {
    admits: ({ faults, choices }, { cost, name }) =>
      cost === null || name === names[faults + choices],
    stageOf: ({ faults, choices }) => faults + choices,
  };
}

/**
 * The runs that take the same deviations in the same states as a run of another engine, given that
 * run's `Choices.places`.
 */
export function atPlaces(places: readonly string[]): Scope {
  return {
    admits: ({ deviations }, _, place) =>
      deviations < places.length && place() === places[deviations],
    stageOf: ({ deviations }) => deviations,
  };
}

/** A scope that contains only the planned run. */
export const ONE_RUN = atPlaces([]);
