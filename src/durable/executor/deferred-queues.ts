/**
 * Counts the deferred events of one entity that wait in the store because its record is full, and
 * adds rows to their queues.
 *
 * Each event type has its own queue. With a single queue, an event that the machine is ready for
 * could be stuck behind events that are still deferred. An event never runs directly from its
 * queue. It is first read like an inbox row, and moved back into the record.
 *
 * The record must contain the oldest event of each queued type, because guards use the payload to
 * decide whether a state defers an event. Until those events have been read, the entity runs no
 * other event and no delay.
 */
import { deferredQueueOf, REFUSED_QUEUE } from '../record/deferred-queue.ts';
import type { DeferredEvent, StoredDeferrals } from '../record/entity-record.ts';
import { type Outgoing, writeMessage } from '../record/message.ts';

export class DeferredQueues {
  readonly #counts: Map<string, number>;
  /**
   * The number of refused events that the next write inserts into `REFUSED_QUEUE`. They are counted
   * separately, because they cannot be read before that write.
   */
  #unstoredRefusals = 0;

  constructor(stored: StoredDeferrals['queued']) {
    this.#counts = new Map(stored);
  }

  get length(): number {
    return [...this.#counts.values()].reduce((sum, count) => sum + count, 0);
  }

  /** The counts for the next record. */
  store(): StoredDeferrals['queued'] {
    this.#change(REFUSED_QUEUE, this.#unstoredRefusals);
    this.#unstoredRefusals = 0;
    return this.#counts.size > 0 ? [...this.#counts] : undefined;
  }

  /** The queue that must be read before the entity can go on; null if there is none. */
  toRead(waiting: readonly DeferredEvent[]): string | null {
    if (this.#counts.has(REFUSED_QUEUE)) return REFUSED_QUEUE;
    for (const type of this.#counts.keys()) {
      if (!waiting.some(({ event, row }) => (row?.queue ?? event.type) === type)) return type;
    }
    return null;
  }

  /** Counts the event, and returns its row for the next write. `mark` becomes its `deferredId`. */
  add(
    { kind, key }: Pick<Outgoing, 'kind' | 'key'>,
    type: string,
    {
      once,
      message,
      trace,
      storedAt,
    }: Pick<DeferredEvent, 'once' | 'message' | 'trace' | 'storedAt'>,
    mark: string,
  ): Outgoing {
    if (type === REFUSED_QUEUE) this.#unstoredRefusals += 1;
    else this.#change(type, 1);
    const body = writeMessage({
      ...message,
      type: 'event',
      trace: trace ?? null,
      deferredId: mark,
      storedAt,
    });
    return { kind: deferredQueueOf(kind, type), key, once, body };
  }

  /** Counts a row that the next write removes from its queue. */
  remove(type: string): void {
    this.#change(type, -1);
  }

  /** Forgets a queue that has turned out to be empty, and returns the count that it had. */
  clear(type: string): number {
    const count = this.#counts.get(type) ?? 0;
    this.#counts.delete(type);
    return count;
  }

  #change(type: string, by: number): void {
    const count = (this.#counts.get(type) ?? 0) + by;
    if (count > 0) this.#counts.set(type, count);
    else this.#counts.delete(type);
  }
}
