// A stored `cancel` stops a mail whose step has not begun, and no other.

export function judgeMail({ key, state }, calls, provided, findAt) {
  const made = provided.filter(({ subject }) => subject === key);
  const { storedBy } = calls.find(({ how }) => how === 'cancel') ?? {};
  const detail = JSON.stringify({ state, storedBy, calls: made.map(({ at }) => at) });
  const find = (kind, rule) => findAt(kind, rule, detail);
  if (state === 'sending') find('stalling', 'a queued mail never ended');
  if (made.length > 1) find('doubling', 'an atMostOnce mail was sent twice');
  if (state === 'sent' && made.length === 0) find('loss', 'a mail was done without a call');
  if (state === 'cancelled' && made.length > 0) find('wrong', 'a sent mail counts as cancelled');
  if (made.some(({ at }) => at > storedBy))
    find('wrong', 'a queued mail was sent after its cancel');
}
