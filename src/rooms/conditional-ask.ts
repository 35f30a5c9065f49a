/**
 * Runs an event that a web page has sent to a room. The event runs at most once for each
 * idempotency key, and only if the room is still in the state for which the web handler's rules
 * have allowed it.
 */
import { hash } from 'node:crypto';
import { fieldsOf } from '../fields.ts';
import { ROOMS } from '../limits/rooms.ts';
import { holds } from '../sharding/live/expectation.ts';
import { isRevocation } from '../sharding/live/revocation.ts';
import { type Answer, type AskIf, failure, type Outcome } from './protocol.ts';
import type { Receipt } from './receipts.ts';
import type { RoomHost } from './room.ts';

const NO_REPLY = 'the event has run, but its reply was too late or too large to be kept';

/**
 * Calls `run`, which sends the event, if the room's state matches `request.expect`. The check and
 * the call happen in the same tick. The reply includes the new state.
 */
export function askIf(host: RoomHost, key: string, request: AskIf, run: () => Answer): Answer {
  const { rooms, codec } = host;
  const runIfExpected = (): Answer => {
    const room = rooms.get(key);
    if (room?.exists && isRevocation(request.event, request.expect)) return [undefined];
    const actual = { life: room?.life ?? null, version: room?.version, snapshot: room?.state };
    const isMet = holds(request.expect, actual, (part) => codec.contentOf([part]));
    return isMet ? run() : failure('unexpected');
  };
  const withState = (outcome: Outcome): Outcome =>
    Array.isArray(outcome) ? [[outcome[0], rooms.get(key)?.replyFor(request.has)]] : outcome;
  const answer = runOnce(host, key, request, runIfExpected);
  return answer instanceof Promise ? answer.then(withState) : withState(answer);
}

function runOnce(host: RoomHost, key: string, request: AskIf, run: () => Answer): Answer {
  if (request.once === undefined) return run();
  const { rooms, codec, node } = host;
  const now = node.ports.clock.now();
  const caller = digestOf(request.by ?? '');
  const once = digestOf(request.once);
  const event = digestOf(codec.writeRequest(request.event));
  const earlier = rooms.get(key)?.receipts;
  earlier?.expire(now);
  const known = earlier?.find(caller, once);
  if (known) return known.event === event ? repeat(host, known) : failure('once_conflict');
  // `expect: false` means that the rules have denied the caller, who must not learn from an
  // `overloaded` error that the room exists.
  const isDenied = request.expect === false && !isRevocation(request.event, request.expect);
  if (!isDenied && earlier?.hasSpaceFor(caller) === false) {
    const problem = `a room of '${host.name}' has had ${ROOMS.maxReceipts} events of pages within ${ROOMS.receiptMs} ms. Spread its callers over several rooms`;
    return failure('overloaded', problem);
  }

  const answer = run();
  // The event may have created or ended the room.
  const receipts = rooms.get(key)?.receipts;
  if (!receipts || fieldsOf(answer).delivered === 'no') return answer;
  const receipt = receipts.add({ caller, once, event, until: now + ROOMS.receiptMs });
  const record = (outcome: Outcome) => {
    receipt.pending = undefined;
    // Do not record a timeout as the outcome. It would be replayed to each retry, and the client
    // would keep retrying.
    if (fieldsOf(outcome).reason !== 'timeout')
      receipts.record(receipt, codec.writeOutcome(outcome));
  };
  if (answer instanceof Promise) receipt.pending = answer.then(record);
  else record(answer);
  return answer;
}

function repeat({ codec }: RoomHost, receipt: Receipt): Answer {
  const recorded = () => {
    const outcome = receipt.outcome && (codec.decode(receipt.outcome) as Outcome | null);
    return outcome ?? failure('forgotten', NO_REPLY, 'yes');
  };
  return receipt.pending?.then(recorded) ?? recorded();
}

function digestOf(data: string | Uint8Array): string {
  return hash('sha256', data, 'base64').slice(0, ROOMS.digestLength);
}
