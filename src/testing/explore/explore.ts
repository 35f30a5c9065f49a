/** Searches all runs of a scenario up to a number of faults, those with fewer faults first. */
import type { AnyKind } from '../../durable/kind.ts';
import { EXPLORE } from '../../limits/explore.ts';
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
 * A run is a sequence of moves, such as a request, a response, or an action of `will` or `may`.
 * Each of these counts as one fault:
 *
 * - The process crashes before or after a write. It restarts at once, or after the next deadline,
 *   and callers that got no response try again.
 * - A call fails, or takes effect and loses its response: in one attempt, or in all of them.
 * - A request, a response or an action of `will` is late. It then arrives after any later move, or
 *   half a second before any later deadline or timeout, even if its attempt was aborted.
 * - An action of `will` is repeated at any later moment.
 * - A message between entities is late, so that those of other senders overtake it.
 *
 * After a restart, a message may race with the step or the overdue delay that its receiver resumes.
 * The receiver then also runs before all other entities, and after them. That is no further fault.
 *
 * When nothing else can happen, an operator retries each halted entity. If it is still halted after
 * four retries, the run violates the built-in invariant `no entity stays halted`.
 *
 * The search runs the entities without a node, and computes each of their transitions only once. A
 * simulated node confirms each failure. It also takes over the whole search, which is then much
 * slower, if the shortcut could change the verdict: see `ExploreResult.fallback`.
 *
 * Steps wait for the permits of their limits. In a scenario without `forMs`, a wait of an hour
 * fails the search.
 *
 * A search that passes is no proof. It leaves out:
 *
 * - Runs with more faults, and events, keys and inputs that the scenario does not have.
 * - The code of your steps, and any way in which a provider differs from its fake.
 * - Several nodes, partitions, store failures, deploys, feed handlers, transactions and ordinary
 *   actors.
 * - Other orders of entities that have work at the same moment.
 * - States that last only while the node is busy, since `always` is checked when it is idle.
 * - A crash in the middle of a fake. To interrupt one, let it throw if `maybe` returns true.
 * - Outages of more than 30 retries, and the jitter of backoffs.
 * - A late success of a request that reaches its fake only after the timeout. A delayed response
 *   does count as on a node, unless the fake has read `signal`.
 * - An operator who retries while a deadline is still ahead.
 * - A guard or a delay that reads the real date. Use `now()`.
 * - A guard or an `assign` that reads a variable outside the machine. Only a sample of the runs
 *   computes it again. With `prune: false`, all runs do.
 * - The exact moment of a permit, which may be off by a second and by 0.2 % of a rate's window.
 *   After a crash, a limit's permits are taken to stay reserved for its whole `graceMs`, and its
 *   groups may take their turns in another order than on a real node.
 * - Differences of less than a second between two runs, which pruning treats as equal.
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
 * const orders = defineKind({ name: 'orders', machine, requireNames: true });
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
    warnOfExpired(full.findings);
    return { runs: 1, ...full.findings.lists, refused: [], fallback: null };
  }
  for (const name of first.refused) refused.add(name);
  const scope = only ? withNames(only) : withinBudget(faults, choices ?? 0);
  const quick = await quickSearch({ rules, scope, options, full, withoutFaults: first });
  const fallback = typeof quick === 'string' ? quick : null;
  if (fallback !== null && options.prune !== false) {
    const message = `explore needs the full simulation, which is many times slower, because ${fallback}`;
    process.emitWarning(message, { code: 'CHARTMESH_SLOW_SEARCH' });
  }
  const searched = typeof quick === 'string' ? await search(full, scope, options, quick) : quick;
  assertTested(searched, only);
  warnOfExpired(searched.findings);
  return { runs: searched.runs, ...searched.findings.lists, refused: [...refused], fallback };
}

/** An invariant such as `!state(orders, key)?.matches('lost')` holds for any expired entity. */
function warnOfExpired({ expiredReads }: Findings): void {
  for (const [kind, invariant] of expiredReads) {
    const message =
      `explore has passed, but the invariant "${invariant}" saw no state of an entity of '${kind}', ` +
      'because forgetAfterMs had deleted it. Unless the invariant tests that deletion, give the ' +
      'scenario a forMs below forgetAfterMs';
    process.emitWarning(message, { code: 'CHARTMESH_EXPIRED_STATE' });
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
