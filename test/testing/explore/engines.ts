/** Runs a scenario on either engine through the public API, and notes the states that it sees. */
import { vi } from 'vitest';
import type { AnyKind } from '../../../src/durable/kind.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { serialize } from '../../../src/testing/explore/core/format.ts';
import {
  ExploreError,
  type ExploreOptions,
  explore,
  type RunState,
  type Scenario,
} from '../../../src/testing/index.ts';

export type Engine = 'quick' | 'full';

/** The entities whose states are noted, as `kind/key`. */
export type Watched = readonly string[];

export function describeState(kinds: readonly AnyKind[], watched: Watched, run: RunState<unknown>) {
  const states = watched.map((entity) => {
    const [name, key = ''] = entity.split('/');
    const kind = kinds.find((each) => each.name === name) as AnyKind;
    const { value, context, halted } = fieldsOf(run.state(kind, key));
    return [value, context, halted !== undefined];
  });
  return serialize([run.world, states]);
}

/** What the engines must agree on. `fallback` is null if the quick engine has done the search. */
export async function outcomeOn(
  engine: Engine,
  scenario: Scenario,
  watched: Watched,
  options: ExploreOptions,
) {
  const endings = new Set<string>();
  const atEnd = {
    ...scenario.atEnd,
    noted: (run: RunState<unknown>) =>
      Boolean(endings.add(describeState(scenario.kinds, watched, run))),
  };
  const start: Scenario['start'] = (play) => {
    // The quick engine does not support `started`, so reading it forces `explore` to use the full
    // simulation.
    if (engine === 'full') void play.of(scenario.kinds[0] as AnyKind).started;
    return scenario.start(play);
  };
  let fallback: string | null = null;
  const onProgress = (progress: { fallback?: string }) => {
    fallback = progress.fallback ?? null;
  };
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  try {
    const {
      runs: _,
      fallback: _why,
      halts,
      ...lists
    } = await explore({ ...scenario, start, atEnd }, { ...options, onProgress });
    // Which error is the first to halt an entity depends on the order of the runs.
    const places = halts.map((halt) => halt.split(': ')[0]);
    return { fallback, verdict: { ...lists, halts: places, endings: [...endings].sort() } };
  } catch (error) {
    if (!(error instanceof ExploreError)) throw error;
    const { reason, invariant, only } = error;
    return { fallback, verdict: { reason, invariant, deviations: only?.length } };
  } finally {
    warn.mockRestore();
  }
}
