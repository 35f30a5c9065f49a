// An `atMostOnce` call is repeated only by a confirmed `retry` of the entity that it has halted.
// `resolve` ends the call that its operator saw, and repeats no other call.
import { INSTALMENTS, PAYEES } from '../payouts.mjs';

export function judgePayout({ key, snapshot: { context }, notes }, calls, provided, find) {
  if (context.log.length !== INSTALMENTS * PAYEES.length) {
    find('stalling', 'an instalment never ended', JSON.stringify(context.log));
  }
  for (const entry of context.log) {
    const { payee, round, outcome, by } = entry;
    const made = provided.filter(({ subject }) => subject === `${key} ${payee} ${round}`);
    const detail = JSON.stringify({ ...entry, calls: made.map(({ at }) => at) });
    const isResolved = by === 'closing' || calls.some(({ id }) => id === by);
    if (outcome === 'done' && !isResolved && made.length === 0)
      find('loss', 'a step was done without a call', detail);
    if (outcome === 'failed' && !isResolved && made.length > 0)
      find('wrong', 'a call with an effect was a definite failure', detail);
    if (context[payee].isAtMostOnce && made.length > 1 + repetitionsOf(made[0], notes, calls))
      find('doubling', 'an atMostOnce call was repeated', detail);
    if (
      made.some((each, index) => index > 0 && isResumedWithoutRetry(made[index - 1], each, notes))
    )
      find('doubling', 'a resolution repeated another call', detail);
  }
  for (const call of calls.filter(({ how }) => how === 'output' || how === 'error')) {
    const ended = context.log.filter(({ by }) => by === call.id);
    const detail = JSON.stringify({ id: call.id, saw: call.round, ended });
    if (ended.some(({ round }) => round !== call.round))
      find('wrong', 'a resolution ended another call than its operator saw', detail);
    if (ended.length > 0 && call.effect === 'no')
      find('doubling', 'a refused resolution ended a call', detail);
    if (ended.length === 0 && call.effect === 'yes') find('loss', 'a resolution was lost', detail);
  }
}

/** The number of confirmed retries that came after the call's error had halted the entity. */
function repetitionsOf(made, notes, calls) {
  const names = ({ type, error }) => type === 'halted' && error.split(/[\s:]/).includes(made?.key);
  const first = notes.findIndex(names);
  const isConfirmed = ({ by }) => calls.some(({ id, how }) => id === by && how === 'retry');
  return first === -1
    ? 0
    : new Set(
        notes
          .slice(first)
          .filter(isConfirmed)
          .map(({ by }) => by),
      ).size;
}

/** Whether the entity has halted between two calls, and no `retry` has resumed it. */
function isResumedWithoutRetry(before, after, notes) {
  const between = notes.filter(({ at }) => at > before.wallAt && at <= after.wallAt + 1);
  // After a crash, a plain step may begin again just before a parallel one halts the entity.
  const halt = between.findIndex(({ type, at }) => type === 'halted' && at <= after.wallAt);
  return halt !== -1 && !between.slice(halt).some(({ type }) => type === 'retried');
}
