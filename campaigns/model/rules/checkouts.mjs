// The output of a successful call reaches its machine, even if the entity halts meanwhile. It may
// be dropped only if a fault happens before it is stored.
import { ROUNDS, SERVICES } from '../checkouts.mjs';

/** Without a fault, an output is stored within this time. */
const WRITE_MS = 50;
/** A node notices within this time that a fault is over. */
const RECOVERY_MS = 2_000;
const DEATHS = ['kill', 'power'];
/** These faults may cost a node its lease. A deploy, a cut link or a lost reply alone does not. */
const OF_ONE_LEASE = ['freeze', 'storeCut'];
const OF_ALL_LEASES = ['outage', 'badStore'];

/** Returns counts for the report. */
export function judgeCheckout(context, calls, { composed, faults }, find) {
  const { key, log } = context;
  const throws = composed.throws.filter((each) => each.key === key);
  const retries = calls.filter(({ how }) => how === 'retry');
  const isRetrying = (time) => retries.some(({ at, endedAt }) => at <= time && !(endedAt < time));
  const counts = { thrownOutputs: 0, lateOutputs: 0, excusedOutputs: 0 };
  if (log.length !== ROUNDS * SERVICES.length)
    find('stalling', 'a fixed checkout never ended', JSON.stringify(log));
  for (const { name, subject, receipt } of log) {
    const { isAtMostOnce } = context[name];
    const made = composed.requests.filter((each) => each.subject === subject);
    const detail = JSON.stringify({ receipt, made });
    if (isAtMostOnce && made.length > 1)
      find('doubling', 'a halt or a retry repeated an atMostOnce call', detail);
    if (receipt !== null && !made.some((each) => each.receipt === receipt))
      find('wrong', 'a step took the output of another call', detail);
    for (const request of made) {
      const { node, at, answeredAt, abortedAt } = request;
      if (abortedAt !== undefined && !isRetrying(abortedAt) && !meetsFault(faults, node, abortedAt))
        find('loss', 'an attempt was aborted without a retry or a fault', detail);
      if (answeredAt === undefined) continue;
      const own = throws.filter((each) => each.receipt === request.receipt);
      if (request.receipt === receipt) {
        if (own.length > 0) counts.thrownOutputs += 1;
        if (throws.some((each) => each.at > at && each.at < answeredAt)) counts.lateOutputs += 1;
      } else if (
        own.every((each) => each.at === answeredAt) &&
        meetsFault(faults, node, answeredAt)
      ) {
        counts.excusedOutputs += 1;
      } else if (request === made.at(-1)) find('loss', 'the output of a call was lost', detail);
      else find('doubling', 'a successful call was repeated', detail);
    }
  }
  return counts;
}

/** Whether the node may have been unable to store what it had in memory at that time. */
function meetsFault(faults, node, time) {
  const isDelayed = faults.some(
    ({ type, from, to, node: struck }) =>
      type === 'lostReply' &&
      struck === node &&
      time >= from - WRITE_MS &&
      time <= to + RECOVERY_MS,
  );
  return faults.some(({ type, from, to, node: struck }) => {
    if (time < from - (isDelayed ? RECOVERY_MS : WRITE_MS)) return false;
    if (DEATHS.includes(type)) return struck === node && time <= from;
    const isAffected =
      OF_ALL_LEASES.includes(type) || (OF_ONE_LEASE.includes(type) && struck === node);
    return isAffected && time <= to + RECOVERY_MS;
  });
}
