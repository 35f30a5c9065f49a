/**
 * Decides where the error goes when the creation of a child entity is refused. The creation must
 * become a dead letter only if the parent does not get the error. Otherwise the parent could try
 * again, and a `resend` of the dead letter would create a second child. Only the parent knows
 * whether it still waits for the child, so there are up to three steps:
 *
 * 1. The child's kind refuses the creation, and attaches the creation to its reply. It stores no
 *    dead letter.
 * 2. If the parent has stopped waiting, it sends the attached creation back, marked with the
 *    refusal.
 * 3. The child's kind turns the returned inbox row into a dead letter without running it. It
 *    recognises such a row by an id in the column `once`. A dead letter does not keep that id, so
 *    the copy that `resend` inserts does run.
 */
import { isEntityErrorReason } from '../../../errors/durable.ts';
import { NotDurableError } from '../../../errors/machines.ts';
import { textOf } from '../../../errors/short-text.ts';
import type { Reply } from '../../executor/asks.ts';
import type { Refusal } from '../../executor/refusal.ts';
import { runModeOf } from '../../record/child-message.ts';
import {
  answerTo,
  type Outgoing,
  type RefusedCreation,
  writeMessage,
} from '../../record/message.ts';
import { returnedCreationId } from '../../record/request-id.ts';
import type { EntityHost } from '../host/entity-host.ts';
import type { Creation } from '../state/incoming.ts';
import { replyOfRefusal, type Settlement } from './settlement.ts';

/**
 * Step 1: builds the reply that reports the refusal to the parent. Returns null if the row must
 * become a dead letter instead: either the parent has already sent it back, or release 0.3.0 has
 * stored the request, which then does not say whether the child is detached.
 */
export function refusalForParent(
  settlement: Settlement,
  { message, event }: Creation,
  refusal: Refusal,
): Outgoing | null {
  const mode = runModeOf(event);
  if (mode === null || message.back === null || message.refusal) return null;
  const { reason, cause } = refusal;
  const error = textOf(cause ?? reason).toWellFormed();
  // Attach the creation only for a detached child. Any other child is cancelled when its parent
  // stops waiting, so there would be no reason to resend its creation.
  const body = mode === 'detached' ? writeMessage({ ...message, refusal: [reason, error] }) : null;
  return answerTo(message.back, replyOfRefusal(settlement, refusal, true).bytes, { body });
}

interface ReceivedRefusal {
  readonly generation: string;
  readonly id: string;
  readonly reply: Reply;
  readonly creation: RefusedCreation;
}

/**
 * Step 2: sends a refused creation back to the child's kind if the parent has stopped waiting for
 * that child, or is a debounced key, which never tries again. Call this function before the reply
 * is delivered to the parent's machine.
 */
export function returnUnawaited(
  { dispatcher: { execution }, parts, entity, kind: { debounces } }: Settlement,
  { troubled }: Pick<EntityHost, 'troubled'>,
  { generation, id, reply: { answer }, creation: { body } }: ReceivedRefusal,
): void {
  if (!('refused' in answer) || answer.by === undefined) return;
  const children = execution?.generation === generation ? execution.children : null;
  if (children?.awaits(id) && !debounces) return;
  // Only report the refusal if no creation is attached, or if an operator has ended the halted
  // parent's invocation. In the second case the operator does not want the child any more.
  if (body === null || children?.wasEndedByOperator(id)) {
    const what = `A child that the entity no longer waits for was not created: ${answer.refused}`;
    troubled(entity, new NotDurableError(what, 'Fix the cause if it also affects other children.'));
    return;
  }
  const slash = answer.by.indexOf('/');
  const [kind, key] = [answer.by.slice(0, slash), answer.by.slice(slash + 1)];
  parts.messages.push({ kind, key, once: returnedCreationId(generation, id), body });
}

/**
 * Step 3: if the row is a creation that the parent has sent back, returns the original refusal.
 * Returns null for any other row.
 */
export function refusalOfReturned({ message }: Creation, once: string | null): Refusal | null {
  if (message.refusal === undefined || once === null) return null;
  const [reason, error] = message.refusal;
  return { reason: isEntityErrorReason(reason) ? reason : 'threw', cause: new Error(error) };
}
