// `resolve` and `retry({ event })` apply once, and before the inbox, the delays and any attempt.

export function judgePayment({ key, history }, calls, charges, find) {
  for (const { id, how, effect, reason } of calls.filter((call) => call.how !== 'create')) {
    const times = history.filter(({ by, event }) => by === id || event.id === id).length;
    const what = how === 'post' ? 'a post to a halting entity' : 'a resolution';
    const detail = `${how} ${id}: ${reason ?? effect}`;
    if (times > 1) find('doubling', `${what} applied twice`, detail);
    if (times > 0 && effect === 'no') find('doubling', `${what} applied, but was refused`, detail);
    if (times === 0 && effect === 'yes') find('loss', `${what} was lost`, detail);
  }
  // Only the operator's calls have a `by`, and each of them makes the payment start a new charge.
  let round = 0;
  for (const { seq, at, by, event, notes = [] } of history) {
    const detail = `${event.type} at entry ${seq}`;
    const halt = notes.find(({ type }) => type === 'halted');
    if (halt && by === null) find('order', 'a resolution was overtaken', detail);
    const isLate = (each) => each.key === key && each.round === round && each.at > halt.at;
    if (halt && charges.some(isLate)) find('order', 'a halted step ran again', detail);
    if (by === null) continue;
    // In a payment that has not halted, a due delay runs first in the same write, and gets the note.
    const write = history.filter((entry) => Number(entry.at) === Number(at) && entry.seq <= seq);
    const noted = write
      .flatMap((entry) => entry.notes ?? [])
      .filter((note) => note.by === by).length;
    if (noted !== 1) find('wrong', 'a resolution has no note, or several', detail);
    round += 1;
  }
}
