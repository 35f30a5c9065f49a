/**
 * Turns the `Dispatcher`'s decision on an application's call into the caller's outcome, and into
 * the replies to store for retries (receipts).
 */
import type { EntityErrorReason } from '../../errors/durable.ts';
import type { Refusal } from '../executor/execution.ts';
import { isPersistent } from '../record/request-id.ts';
import type { Decision, Earlier } from './dispatcher.ts';
import type { Incoming } from './incoming.ts';
import { answered, DONE, failed, type Outcome } from './outcome.ts';
import type { EventRequest } from './queue.ts';
import { refusedCalls } from './refusals.ts';
import { replyOfRefusal, type Settlement } from './settlement.ts';

/**
 * What a caller gets after the write: an outcome, or the id of a request that still waits for the
 * machine's reply.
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
      // The first try of this ask may have reached a finished entity, and been answered with the
      // entity's output. Its receipt then has only the refusal reason `finished`, and not that
      // output. So apply the ask again: the finished machine refuses the event once more, and
      // `refuse` replies with the output.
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
      // Track the request, so that its reply is stored as a receipt. A `forget` deletes the entity
      // but keeps its receipts, so a late duplicate of the request is still recognised, and does
      // not create the entity again.
      decision.execution.asks.begin({ id, print: hash, until, back: null });
      return id;
    case 'exists':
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
  const output = getsOutput ? execution?.output() : undefined;
  if (output) parts.deadLetters.push({ event, refusal });
  const ask = execution?.asks.get(id);
  // An entity that has already finished refuses an ask without adding it to `asks`. So if this ask
  // is pending there, it has created the entity, which then finished before it could take the
  // event. Store the reply, so that a retry does not create the entity again.
  if (output && ask?.answer === null) {
    execution?.close(ask, host.form.reply({ ...output.answer, isUnrun: true }));
    return id;
  }
  execution?.asks.drop(id);
  parts.refusedCalls.push(...refusedCalls([entry], refusal, true));
  if (output) return answered(output.answer);
  // A request with a persistent id (see `request-id.ts`) but no event hash is a message from
  // another entity, left by an old release (storage format 1). The sending entity repeats such a
  // message until it has recorded the outcome. Store the refusal as a receipt, so that each repeat
  // gets the same outcome.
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
  // An empty `answer` means that a `forget` has erased the stored reply. If this request is an
  // automatic retry, its caller is still waiting for the real reply, and would mistake the empty
  // one for `undefined`. So fail the call. If the erased reply was a refusal, fail with its reason.
  // `StoredEntity` has copied that reason into the receipt's field `print`, which otherwise holds
  // the hash of the event, and which a `forget` keeps.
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
 * Whether a finished entity answers this ask with its output. A web request never gets the output.
 * It is recognised by `expect`, a precondition on the entity's state that only web requests carry.
 */
function answersWithOutput({ kind }: Settlement, { expect }: EventRequest): boolean {
  return kind.policies.finishedEntity === 'answers_with_output' && expect === undefined;
}

function isFinishedFailure(verdict: Verdict): boolean {
  return typeof verdict === 'object' && verdict.type === 'failed' && verdict.reason === 'finished';
}
