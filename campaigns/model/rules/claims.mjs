// Each ticket (a `once` key) reopens a claim only once, from the final state and with the plan that
// its operator has accepted. Each caller is told correctly whether its own call has reopened the
// claim.

/** Returns counts for the report. */
export function judgeClaim({ key, history }, calls, provided, find) {
  const entries = history.filter(({ event }) => event.type === 'chartmesh.reopen');
  const made = provided.filter(({ subject }) => subject.startsWith(`${key} `));
  const reopenings = calls.filter(({ how }) => how === 'reopen');
  for (const call of reopenings) {
    const own = entries.find(({ by }) => by === call.id);
    const ofTicket = entries.filter(({ event }) => event.changes.ticket === call.ticket);
    const paid = made.filter(({ subject }) => subject === `${key} ${call.ticket}`);
    const detail = JSON.stringify({ call, appliedBy: ofTicket.map(({ by }) => by), paid });
    if (ofTicket.length > 1 || paid.length > 1)
      find('doubling', 'one ticket reopened a claim twice', detail);
    if (call.isRepetition && ofTicket.length === 0)
      find('loss', 'a new ticket counted as a repetition', detail);
    if (own === undefined) {
      if (call.effect === 'yes') find('loss', 'a reopening is missing from the history', detail);
      continue;
    }
    if (call.effect === 'no') find('doubling', 'a reopening that was denied took effect', detail);
    if (own.from !== 'declined') find('wrong', 'a claim was reopened from another state', detail);
    if (call.accept.length === 0) find('wrong', 'a reopening ran an unaccepted risk', detail);
    if (paid.length === 1 && paid[0].key !== call.plannedKey)
      find('wrong', 'a reopening differed from its plan', detail);
  }
  if (new Set(made.map((each) => each.key)).size < made.length)
    find('wrong', 'a reopened step used an old idempotency key', JSON.stringify(made));
  if (history.at(-1).to === 'paying')
    find('stalling', 'a reopened claim never ended', JSON.stringify(history.at(-1)));
  const repetitions = reopenings.filter(({ isRepetition }) => isRepetition);
  const refused = (reason) => reopenings.filter(({ refusal }) => refusal === reason).length;
  return {
    reopenings: entries.length,
    repeatedReopenings: repetitions.length,
    racingReopenings: repetitions.filter(({ plannedKey }) => plannedKey).length,
    stalePlans: refused('changed'),
    otherStates: refused('other_state') + refused('not_finished'),
    unacceptedRisks: refused('undecided'),
  };
}
