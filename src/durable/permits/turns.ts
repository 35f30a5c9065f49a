/**
 * The conditions for turns. A grant of the ledger starts a turn, during which the permit passes
 * from one attempt to the next on its node. The node holds as many permits as before, so it need
 * not write the ledger. It does not read the ledger either, so turns suit only limits that count
 * nothing but running attempts.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { StepRules } from '../machine/attempts.ts';
import type { AnyLimit } from '../machine/limit.ts';
import { heldByGroup, type Ledger, lowest, sum } from './ledger-state.ts';

/** Nodes do not compete for the permits of such a limit, so each orders its own queue. */
export function hasOnlyPerNode(limit: AnyLimit): boolean {
  const { perNode, concurrency, rate, perGroup, groupRate, pauseOnRetryAfter } = limit;
  return (
    perNode !== undefined && !(concurrency ?? rate ?? perGroup ?? groupRate ?? pauseOnRetryAfter)
  );
}

/** Whether the step has a rule that the ledger must apply to each start on any node. */
export function forbidsTurns({ limit, group, priority = 0 }: StepRules): boolean {
  if (group !== undefined || priority !== 0)
    return typeof limit !== 'object' || !hasOnlyPerNode(limit);
  return typeof limit === 'object' && Boolean(limit.rate ?? limit.pauseOnRetryAfter);
}

/** Too many permits are held after a node lowers `concurrency`, or returns from an outage. */
export function allowsTurns({ members, pausedUntil }: Ledger): boolean {
  if (pausedUntil !== undefined || !members.every(({ takesTurns }) => takesTurns)) return false;
  const rules = members.flatMap((member) => member.rules);
  return sum([...heldByGroup(members).values()]) <= lowest(rules, 'concurrency');
}

/**
 * How long turns can outlast a write that replaces this ledger. It ignores `allowsTurns`, because
 * a node may not have seen the ledger yet.
 */
export function turnsLeftMs({ members }: Ledger): number {
  return members.some(({ takesTurns, held }) => takesTurns && held.length > 0) ? PERMITS.turnMs : 0;
}
