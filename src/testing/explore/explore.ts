/** Searches all runs of a scenario up to a number of faults, those with fewer faults first. */
import { type AnyKind, definitionOf } from '../../durable/kind.ts';
import { EXPLORE } from '../../limits/explore.ts';
import { warnProcess } from '../../system/output.ts';
import { checkArguments } from './core/arguments.ts';
import { NO_FAULTS, planOf } from './core/choices.ts';
import { ExploreError } from './core/explore-error.ts';
import type { Findings } from './core/findings.ts';
import type { ExploreOptions, ExploreResult, Scenario } from './core/scenario.ts';
import { ONE_RUN, withinBudget, withNames } from './core/scopes.ts';
import { type Searched, search } from './core/search.ts';
import { FullEngine } from './full/full-engine.ts';
import { quickSearch } from './quick/quick-search.ts';

/**
 * Runs the kinds of a scenario once for each combination of crashes, failed calls, and late or
 * repeated events, and checks the scenario's invariants. Resolves only after a complete search.
 *
 * A search that passes is not a proof. It covers only the given number of faults and the events of
 * the scenario, and runs fakes in place of your steps.
 *
 * See `docs/reference/explore.md` for what counts as a fault, and what the search leaves out.
 *
 * @example
 * ```ts
 * import { defineKind } from 'chartmesh/durable';
 * import { explore } from 'chartmesh/testing';
 * import { createMachine } from 'xstate';
 *
 * const machine = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * const orders = defineKind({ name: 'orders', machine });
 *
 * await explore(
 *   {
 *     kinds: [orders],
 *     start: async ({ of, will }) => {
 *       await of(orders).create('o-1');
 *       will('Ann pays', () => of(orders).get('o-1').ask({ type: 'pay' }));
 *     },
 *     atEnd: { 'it is paid': ({ state }) => state(orders, 'o-1')?.value === 'paid' },
 *   },
 *   { faults: 2, choices: 2 },
 * );
 * ```
 *
 * @throws ExploreError with a trace for a violated invariant, and for a search that cannot finish
 * @throws SimulationError `invalid_argument`
 * @throws the reason of an aborted `signal`
 */
export function explore<TKinds extends AnyKind, TWorld = undefined>(
  scenario: Scenario<TKinds, TWorld>,
  options?: ExploreOptions,
): Promise<ExploreResult>;
export async function explore(given: object, options: ExploreOptions = {}): Promise<ExploreResult> {
  const scenario = checkArguments(given, options);
  const { faults = EXPLORE.faults, choices, only, replay } = options;
  const refused = new Set<string>();
  const choiceCost = choices === undefined && only === undefined ? 'fault' : 'choice';
  const rules = { scenario, refused, choiceCost } as const;
  const full = new FullEngine(rules);
  options.signal?.throwIfAborted();
  const plan = replay === undefined ? NO_FAULTS : planOf(replay);
  const first = await full.run({ plan, scope: ONE_RUN, isSeen: () => false });
  if (replay !== undefined) {
    warnOfExpired(full.findings, scenario.kinds);
    return { runs: 1, ...full.findings.lists, refused: [], fallback: null };
  }
  for (const name of first.refused) refused.add(name);
  const scope = only ? withNames(only) : withinBudget(faults, choices ?? 0);
  const quick = await quickSearch({ rules, scope, options, full, withoutFaults: first });
  const fallback = typeof quick === 'string' ? quick : null;
  if (fallback !== null && options.prune !== false) {
    const message = `explore needs the full simulation, which is many times slower, because ${fallback}`;
    warnProcess(message, 'CHARTMESH_SLOW_SEARCH');
  }
  const searched = typeof quick === 'string' ? await search(full, scope, options, quick) : quick;
  assertTested(searched, only);
  warnOfExpired(searched.findings, scenario.kinds);
  return { runs: searched.runs, ...searched.findings.lists, refused: [...refused], fallback };
}

/**
 * Warns if an invariant has read an expired entity. An invariant such as
 * `!state(orders, key)?.matches('lost')` is then true without having tested anything.
 */
function warnOfExpired({ expiredReads }: Findings, kinds: readonly AnyKind[]): void {
  for (const [kind, invariant] of expiredReads) {
    const isSooner = kinds.some(
      (each) => each.name === kind && definitionOf(each).forgetSoonerMs.size > 0,
    );
    const option = isSooner ? 'forgetSoonerMs or forgetAfterMs' : 'forgetAfterMs';
    const message =
      `explore has passed, but the invariant "${invariant}" saw no state of an entity of '${kind}', ` +
      `because ${option} had deleted it. Unless the invariant tests that deletion, give the ` +
      `scenario a forMs below ${isSooner ? 'both' : option}`;
    warnProcess(message, 'CHARTMESH_EXPIRED_STATE');
  }
}

/** Throws if the search has passed only because something that it should test never happened. */
function assertTested({ findings, stage }: Searched, only: ExploreOptions['only']): void {
  if (only && stage < only.length) {
    const summary = `\`only\` does not fit this scenario: "${only[stage]}" does not occur`;
    throw new ExploreError('stale_replay', summary);
  }
  if (only || findings.neverReady === undefined) return;
  const summary = `"${findings.neverReady}" never happens: its \`when\` is false in every run`;
  throw new ExploreError('scenario_failed', summary);
}
