/**
 * Routes the refusal of a child entity's creation. It must become a dead letter only if the parent
 * does not get the error, or `resend` would create a second child. Only the parent knows whether it
 * still waits, so there are up to three steps:
 *
 * 1. The child's kind refuses the creation, and attaches it to the reply. It stores no dead letter.
 * 2. A parent that no longer waits returns the attached creation, which carries its refusal.
 * 3. The child's kind makes the returned row a dead letter without running it. That row has an id
 *    in `once`, which a dead letter does not keep. So the copy that `resend` inserts does run.
 */
import { isEntityErrorReason } from '../../../errors/durable.ts';
import { NotDurableError } from '../../../errors/machines.ts';
import { textOf } from '../../../errors/short-text.ts';
import type { Reply } from '../../executor/asks.ts';
import type { Refusal } from '../../executor/execution.ts';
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
 * Step 1: the reply that takes the place of a dead letter. Null if the row must become one, because
 * it was returned, or because its sender is an older release, which would not return it.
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
  // A parent that stops waiting has cancelled any other child, so nothing is left to resend.
  const body = mode === 'detached' ? writeMessage({ ...message, refusal: [reason, error] }) : null;
  return answerTo(message.back, replyOfRefusal(settlement, refusal, true).bytes, { body });
}

interface ReceivedRefusal {
  readonly generation: string;
  readonly id: string;
  readonly reply: Reply;
  readonly creation: RefusedCreation;
}

/** Step 2. Call it before the reply is delivered. */
export function returnUnawaited(
  { dispatcher: { execution }, parts, entity }: Settlement,
  { troubled }: Pick<EntityHost, 'troubled'>,
  { generation, id, reply: { answer }, creation: { body } }: ReceivedRefusal,
): void {
  if (!('refused' in answer) || answer.by === undefined) return;
  const children = execution?.generation === generation ? execution.children : null;
  if (children?.awaits(id)) return;
  // An operator who has ended the invocation of a halted parent has decided against its child.
  if (body === null || children?.wasEndedByOperator(id)) {
    const what = `A child that the entity no longer waits for was not created: ${answer.refused}`;
    troubled(entity, new NotDurableError(what, 'Fix the cause if it also affects other children.'));
    return;
  }
  const slash = answer.by.indexOf('/');
  const [kind, key] = [answer.by.slice(0, slash), answer.by.slice(slash + 1)];
  parts.messages.push({ kind, key, once: returnedCreationId(generation, id), body });
}

/** Step 3: the refusal that a returned creation carries. Null for any other row. */
export function refusalOfReturned({ message }: Creation, once: string | null): Refusal | null {
  if (message.refusal === undefined || once === null) return null;
  const [reason, error] = message.refusal;
  return { reason: isEntityErrorReason(reason) ? reason : 'threw', cause: new Error(error) };
}
