/**
 * Acts on the `Dispatcher`'s decision about an `ask`, `send` or `create`: accepted, refused, a
 * duplicate, and so on. It builds the caller's result, and the replies to store for retries.
 */
import type { EntityErrorReason } from '../../../errors/durable.ts';
import type { Refusal } from '../../executor/refusal.ts';
import { isPersistent } from '../../record/request-id.ts';
import { answered, DONE, failed, type Outcome } from '../requests/outcome.ts';
import type { EventRequest } from '../requests/queue.ts';
import { refusedCalls } from '../requests/refusal-cache.ts';
import type { Incoming } from '../state/incoming.ts';
import type { Decision, Earlier } from './dispatcher.ts';
import { replyOfRefusal, type Settlement } from './settlement.ts';

/**
 * What a caller gets once the write is stored. An `Outcome` is passed on as it is. A string is a
 * request id: the caller gets the machine's reply to that request, which may come later.
 */
export type Verdict = Outcome | string;

export function settleCall(
  settlement: Settlement,
  request: EventRequest,
  incoming: Incoming,
  decision: Decision,
): Verdict {
  const { dispatcher, parts, host } = settlement;
  const { id, hash, until } = request;
  switch (decision.type) {
    case 'duplicate': {
      const verdict = repeatedVerdict(settlement, request, decision.earlier, decision.wasRefused);
      // A retried ask to a finished entity must get the entity's output, as its first try did. But
      // the stored reply holds only the refusal reason `finished`. So run the ask again: the
      // finished machine refuses it once more, and `refuse` replies with the output.
      const needsOutput =
        isFinishedFailure(verdict) &&
        answersWithOutput(settlement, request) &&
        dispatcher.execution?.isFinished;
      if (!needsOutput) return verdict;
      return settleCall(settlement, request, incoming, dispatcher.apply(incoming));
    }
    case 'conflict':
      return failed('once_conflict', 'no', decision.refusal.cause);
    case 'forgotten':
      return failed('forgotten', 'yes', undefined);
    case 'created':
      // Register this `create` as a pending request, so that its reply is stored. The stored reply
      // survives a deletion of the entity, so a late duplicate cannot create the entity again.
      decision.execution.asks.begin({ id, print: hash, until, back: null });
      return id;
    case 'needless':
      // The entity exists already, so this `create` does nothing. If it has an idempotency key,
      // store a receipt anyway. The receipt outlives a `forget`, and keeps a repeat of this
      // `create` from creating the deleted entity again.
      if (isPersistent(id)) parts.addReceipt(id, hash, host.form.nothing);
      return DONE;
    case 'taken':
      parts.noteRun(id);
      return id;
    case 'refused':
      return refuse(settlement, request, incoming, decision.refusal);
  }
}

function refuse(
  settlement: Settlement,
  request: EventRequest,
  { entry }: Incoming,
  refusal: Refusal,
): Verdict {
  const { dispatcher, parts, host } = settlement;
  const { execution } = dispatcher;
  const { event, id, hash, isSent, isCreation } = request;
  const getsOutput =
    refusal.reason === 'finished' && answersWithOutput(settlement, request) && !isSent;
  const output = getsOutput ? execution?.replies.output() : undefined;
  if (output) parts.deadLetters.push({ event, refusal });
  const ask = execution?.asks.get(id);
  // A finished entity registers no new asks. So if this ask is pending, it has just created the
  // entity, and the machine finished as it started, before it could take the event. Store the
  // reply, so that a retry does not create the entity again.
  if (output && ask?.answer === null) {
    execution?.replies.close(ask, host.form.reply({ ...output.answer, isUnrun: true }));
    return id;
  }
  execution?.asks.drop(id);
  parts.refusedCalls.push(...refusedCalls([entry], refusal, true));
  if (output) return answered(output.answer);
  // This condition matches only a message that another entity sent under an old release (storage
  // format 1). The sender resends such a message until it has recorded the outcome. Store the
  // refusal, so that each copy gets the same one.
  if (!isCreation && hash === null && isPersistent(id)) {
    parts.addReceipt(id, null, replyOfRefusal(settlement, refusal));
  }
  return failed(refusal.reason, 'no', refusal.cause);
}

function repeatedVerdict(
  settlement: Settlement,
  request: EventRequest,
  { print, answer }: Earlier,
  wasRefused: boolean,
): Verdict {
  const { id, until, isSent } = request;
  const ask = settlement.dispatcher.execution?.asks.get(id);
  if (ask) ask.until = Math.max(ask.until, until);
  if (answer === null) return id;
  // An empty `answer` means that `forget` has deleted the entity and erased the stored reply. If
  // this request is an automatic retry, its caller still expects the real reply. Fail the call, or
  // the caller would take the reply to be `undefined`. For a refused call, the receipt's field
  // `print` still holds the reason.
  if (answer.length === 0 && (wasRefused || !isPersistent(id))) {
    if (print) return failed(print as EntityErrorReason, 'no', undefined);
    if (!isSent) return failed('forgotten', 'yes', undefined);
  }
  return storedOutcome(settlement, request, answer);
}

function storedOutcome(
  { host, parts }: Settlement,
  { event }: EventRequest,
  bytes: Uint8Array,
): Outcome {
  try {
    const { answer } = host.form.readReply(bytes);
    // `isUnrun` means that the event reached a finished entity and became a dead letter. Report it
    // again, because the node that stored this reply may have died before reporting it.
    if ('value' in answer && answer.isUnrun) {
      parts.deadLetters.push({ event, refusal: { reason: 'finished', cause: undefined } });
    }
    return answered(answer);
  } catch (error) {
    return failed('unreadable', 'yes', error);
  }
}

/**
 * Whether a finished entity answers this ask with its output. Web requests never get the output.
 * Only they have the field `expect` (a precondition on the entity's state), so it identifies them.
 */
function answersWithOutput({ kind }: Settlement, { expect }: EventRequest): boolean {
  return kind.policies.finishedEntity === 'answers_with_output' && expect === undefined;
}

function isFinishedFailure(verdict: Verdict): boolean {
  return typeof verdict === 'object' && verdict.type === 'failed' && verdict.reason === 'finished';
}
