/**
 * The entries at the head of an entity's queue whose results are stored in one write. Each entry is
 * a call or an inbox row. The `Dispatcher` decides what happens to each, and the batch collects the
 * outcomes. No caller learns its outcome before the write has succeeded.
 */
import { EntityError } from '../../../errors/durable.ts';
import type { Work } from '../../../ports.ts';
import type { Answered } from '../../executor/asks.ts';
import type { Execution } from '../../executor/execution.ts';
import type { Refusal } from '../../executor/refusal.ts';
import { replyToPaths } from '../../executor/reply-to-paths.ts';
import type { Written } from '../../executor/written.ts';
import { withReceivedAt } from '../../machine/now.ts';
import type { InboxRow } from '../../store/entity-store.ts';
import type { EntityAssignment, EntityHost } from '../host/entity-host.ts';
import { answered, DONE, failed, type Outcome } from '../requests/outcome.ts';
import { type Entry, type EventRequest, type Queue, queueOf } from '../requests/queue.ts';
import { fromCall, fromRow, type RowContent } from '../state/incoming.ts';
import type { Parts, StoredEntity } from '../storage/stored-entity.ts';
import { BatchParts } from './batch-parts.ts';
import { Dispatcher, type Start } from './dispatcher.ts';
import { refusalOfReturned, returnUnawaited } from './refused-creations.ts';
import { settleCall, type Verdict } from './settle-call.ts';
import { refuseRow, settleRow } from './settle-row.ts';
import type { Settlement } from './settlement.ts';

export class Batch implements Settlement {
  /** What each entry's caller gets after the write, in the order of the queue. */
  readonly verdicts: Verdict[] = [];
  readonly parts = new BatchParts();
  readonly dispatcher: Dispatcher;
  readonly entity: string;
  readonly kind: Settlement['kind'];
  readonly host: EntityHost;
  /**
   * The trace span of each inbox message, and whether the message was refused. The spans end when
   * the write has succeeded.
   */
  readonly #traces: (readonly [Work, boolean])[] = [];
  /**
   * True if the batch must make a write just to store its refused calls. A refusal is remembered so
   * that a retry of the call is refused too. It normally waits in memory for the entity's next
   * write, but here too many are waiting already (see `refusal-cache.ts`).
   */
  readonly #storesRefusals: boolean;

  constructor(
    assignment: EntityAssignment,
    host: EntityHost,
    record: StoredEntity,
    execution: Execution | null,
    start: Start,
  ) {
    this.entity = record.id;
    this.kind = assignment.kind;
    this.host = host;
    this.dispatcher = new Dispatcher(assignment, host, record, this.parts, execution, start);
    this.#storesRefusals = host.refusals.needWrite(record.id);
  }

  /** The entity's running machine. Null while the entity does not exist. */
  get execution(): Execution | null {
    return this.dispatcher.execution;
  }

  /** Whether the batch needs a write even if the record is unchanged. */
  get hasParts(): boolean {
    const { ran, refused, receipts, refusedCalls, removal } = this.parts;
    if (removal || (this.#storesRefusals && refusedCalls.length > 0)) return true;
    return ran.length + refused.length + receipts.length > 0;
  }

  /**
   * Runs the next entry of the entity's queue. If the machine throws, or sends something that
   * cannot be stored, `execution.invalidation` is set. Check that field after each call of this
   * method, and discard the whole batch if it is set.
   */
  add(entry: Entry): void {
    const { request } = entry;
    if (request.type === 'event') return void this.verdicts.push(this.#addCall(entry, request));
    if (request.type === 'row') this.#addRow(entry, request.row);
    if (request.type === 'answer') this.dispatcher.receiveReply(entry, request.id, request.reply);
    this.verdicts.push(DONE);
  }

  /** Passes over the next entry of the queue without running it. Its caller gets `outcome`. */
  skip(outcome: Outcome): void {
    this.verdicts.push(outcome);
  }

  #addCall(entry: Entry, request: EventRequest): Verdict {
    this.execution?.asks.acknowledge(request.acknowledged);
    this.host.refusals.remove(this.entity, request.acknowledged);
    const incoming = fromCall(entry, request, this.kind);
    return settleCall(this, request, incoming, this.dispatcher.decide(incoming));
  }

  #addRow(entry: Entry, row: InboxRow): void {
    this.parts.consumed.push(row);
    const content = fromRow(entry, row, this.kind, this.host);
    const queue = queueOf(entry);
    this.parts.queue = queue;
    const refusal = this.#refusalOf(
      queue,
      content.type === 'event' ? content.deferredId : undefined,
    );
    if (content.type === 'malformed') return refuseRow(this, { row, ...content }, content.refusal);
    if (content.type === 'reply') {
      withReceivedAt(row.at, () => this.#addReply(entry, content));
      return void this.parts.ran.push(row.id);
    }
    const { incoming, back, creation, storedAt } = content;
    const received = { row, event: incoming.event, back, creation };
    const decided = refusal ?? (creation && refusalOfReturned(creation, row.once));
    if (decided) return refuseRow(this, received, decided);
    const decision = withReceivedAt(storedAt, () => this.dispatcher.decide(incoming));
    if ('work' in decision && decision.work) {
      this.#traces.push([decision.work, decision.type === 'refused']);
    }
    settleRow(this, received, incoming, decision);
  }

  #addReply(entry: Entry, content: Extract<RowContent, { type: 'reply' }>): void {
    const { generation, id, reply, creation } = content;
    if (creation) returnUnawaited(this, this.host, { ...content, creation });
    // Drop a reply that was meant for an earlier, deleted entity with this key. `generation` is the
    // id that tells such entities apart.
    if (generation === this.execution?.generation) this.dispatcher.receiveReply(entry, id, reply);
  }

  /**
   * If the row holds a deferred event that the entity has already decided to refuse, returns that
   * refusal. Otherwise returns null.
   */
  #refusalOf(queue: string | undefined, deferredId: string | undefined): Refusal | null {
    const deferred = this.execution?.deferred;
    if (deferred === undefined) return null;
    if (queue !== undefined) return deferred.dequeue(queue, deferredId);
    return deferredId ? deferred.takeRefusal(deferredId) : null;
  }

  /**
   * Returns the rows to write with the record: the batch's own `parts`, plus the stored replies
   * (receipts) and messages that the running machine has produced.
   */
  partsWith({ receipts, messages }: Written): Parts {
    const { parts } = this;
    const { ran, refused, ranOnce, refusedCalls, inputHash, notes, removal } = parts;
    if (!this.hasParts) return { receipts, messages, ranOnce, refusedCalls, inputHash, notes };
    return {
      receipts: [...(removal?.receipts ?? []), ...parts.receipts, ...receipts],
      messages: [...(removal?.messages ?? []), ...messages, ...parts.messages],
      erases: removal?.erases,
      consumed: parts.consumed,
      queue: parts.queue,
      ran,
      refused,
      ranOnce,
      refusedCalls,
      inputHash,
      notes,
    };
  }

  /**
   * Called once the batch is stored. Removes its entries from the queue, and gives their callers
   * their outcomes. Returns the entries that still wait for the machine's reply.
   */
  commit(queue: Queue, written: Written | null): readonly Entry[] {
    const entries = queue.take(this.verdicts.length);
    if (this.parts.removal) queue.settleOpen(failed('forgotten', 'yes', undefined));
    for (const [index, entry] of entries.entries()) {
      const verdict = this.verdicts[index] ?? DONE;
      if (typeof verdict !== 'string') entry.settle(verdict);
      else queue.wait(verdict, entry);
    }
    sendReplies(queue, written?.answered ?? []);
    const waiting = entries.filter(({ caller }) => caller !== null);
    this.reportDeadLetters('no');
    for (const [work, hasFailed] of this.#traces) work.end(hasFailed);
    if (written === null) this.#notify(waiting);
    // A refusal must be remembered, so that a retry of the refused call does not run later. If this
    // batch needed no write, keep its refusals in memory until the entity's next write stores them.
    const unstored = written === null && !this.hasParts ? this.parts.refusedCalls : [];
    for (const call of unstored) this.host.refusals.add(this.entity, call);
    return waiting;
  }

  /**
   * Reports the inbox messages that the batch has refused (dead letters). Each reported error has
   * the field `delivered`, which says whether the message may still take effect:
   * - `no`: the write has succeeded, so the messages have become dead letters.
   * - `maybe`: the write's outcome is unknown. The messages may still be in the inbox and run
   *   later.
   */
  reportDeadLetters(delivered: 'no' | 'maybe'): void {
    const { entity } = this;
    for (const { event, refusal } of this.parts.deadLetters) {
      const { reason, cause } = refusal;
      this.host.dead(entity, event, new EntityError(entity, reason, delivered, { cause }));
    }
  }

  /**
   * Called after the write. Runs the machine's effects (its actions and invocations), which were
   * held back until the new state was stored, and sends any resulting replies. `waiting` is the
   * result of `commit`: the entries that still wait for a reply.
   */
  act(queue: Queue, waiting: readonly Entry[]): void {
    sendReplies(queue, this.execution?.act() ?? []);
    this.#notify(waiting);
  }

  /**
   * Tells each caller that still waits why it has no reply yet: its event is deferred, or the
   * machine has kept its `replyTo`, for example at `context.asker`. If the call times out, its
   * error includes this explanation.
   */
  #notify(waiting: readonly Entry[]): void {
    let paths: ReadonlyMap<string, string> | undefined;
    for (const { request, caller } of waiting) {
      if (caller === null || request.type !== 'event' || this.execution === null) continue;
      if (this.execution.deferred.hasRequest(request.id)) {
        caller.notify('yes', 'the event is stored, and runs when no state defers it');
        continue;
      }
      paths ??= replyToPaths(this.execution.root);
      const path = paths.get(request.id);
      const where =
        path === undefined ? 'has kept or passed on its replyTo' : `keeps its replyTo at ${path}`;
      const advice = 'reply to it, do not keep the replyTo in the machine, or use send()';
      caller.notify('yes', `the event is stored, and the machine ${where}: ${advice}`);
    }
  }
}

function sendReplies(queue: Queue, answers: readonly Answered[]): void {
  for (const { ask, reply } of answers) queue.answer(ask.id, answered(reply.answer));
}
