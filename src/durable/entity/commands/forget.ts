/** Deletes an entity, for a call of `forget` or at the end of its `forgetAfterMs`. */

import type { Execution } from '../../executor/execution.ts';
import type { CommandRequest } from '../requests/admin-command.ts';
import type { Command } from '../requests/command.ts';
import { DONE, failed } from '../requests/outcome.ts';
import { isGivenUp } from '../requests/queue.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import type { Result } from '../state/lifecycle.ts';
import { DUPLICATE_WINDOW_MS, needsRead } from '../state/receipt-lookup.ts';
import { removalOf } from '../storage/deletion-rows.ts';
import { purge, purgeDeferred } from '../storage/purge-inbox.ts';

export class ForgetCommand implements Command {
  readonly isActive = false;
  readonly isUrgent = false;
  readonly awaits = 'actions';
  readonly receiptIds: readonly string[];

  constructor({ id }: CommandRequest<'forget'>) {
    this.receiptIds = [id];
  }

  whenHalted(): 'delete' {
    return 'delete';
  }

  run(): 'delete' {
    return 'delete';
  }

  notes(): readonly never[] {
    return [];
  }
}

/**
 * Whether the entity may have deferred events in queues outside its record. Only storage format 4
 * supports such queues.
 */
function mayHaveQueues({ record, host }: EntityParts): boolean {
  const body = record.readableEnvelope && record.row?.body;
  return body ? host.envelopes.formatOf(body) === 4 : false;
}

/**
 * Deletes the entity from the store (the lifecycle state `forgetting`). It calls `onDeleted` once
 * the deletion is stored, and before any caller gets a reply.
 */
export async function forget(
  parts: EntityParts,
  execution: Execution | null,
  onDeleted: () => void,
): Promise<Result<'forgetting'>> {
  const { queue, record, host, assignment } = parts;
  const first = queue.at(0);
  const isRequested = first?.request.type === 'forget' && !needsRead(first, parts, execution);
  const id = isRequested ? (first.command?.receiptIds[0] ?? null) : null;
  if (id === null || !record.answerTo(id)) {
    // Give the machine no more input, but discard it only after the deletion is stored. Discarding
    // aborts its steps with the reason `cancelled`, which tells them that they will never run
    // again. That would be untrue if the deletion then failed.
    execution?.stopInput();
    const { form, clock } = host;
    queue.inFlight = isRequested ? 1 : 0;
    if (isRequested && mayHaveQueues(parts)) await purgeDeferred(record, host);
    const removal = removalOf(assignment, record, host, isRequested ? 'forget' : 'expiry');
    const until = clock.wallNow() + DUPLICATE_WINDOW_MS;
    const receipts = id === null ? [] : [{ id, print: null, until, answer: form.nothing.bytes }];
    if (isRequested && first.request.type === 'forget' && first.request.purges) {
      const isWanted = () => !isGivenUp(first, clock.now());
      const isDone = await purge(record, form, { removal, receipts, isWanted });
      if (!isDone) first.settle(failed('timeout', 'maybe', undefined));
    } else await record.remove({ ...removal, receipts: [...removal.receipts, ...receipts] });
    if (!isRequested) host.retentions?.expired(assignment.kind.name);
    onDeleted();
    queue.settleOpen(failed('forgotten', 'yes', undefined));
  }
  if (isRequested) queue.take(1)[0]?.settle(DONE);
  // Drop the inbox rows that were queued for the deleted entity, and read the inbox again. Messages
  // that are still in the inbox go to a new entity with this key.
  queue.dropRows(true);
  return 'forgotten';
}
