/** The outcomes of a room's recent web requests, so that a retried event runs once. */
import { ROOMS } from '../limits/rooms.ts';
import type { MovedReceipt } from './protocol.ts';

/**
 * The record of one event from a web page. `caller`, `once` (the idempotency key) and `event` are
 * short hashes, so that all receipts have the same size.
 */
export interface Receipt {
  readonly caller: string;
  readonly once: string;
  readonly event: string;
  /** When it expires, on this node's monotonic clock. */
  readonly until: number;
  /**
   * The event's outcome. It is kept encoded, since the machine may later mutate the value that it
   * replied with. Null if the outcome is pending, was lost, or was dropped to save memory.
   */
  outcome: Uint8Array | null;
  /** Resolves when the machine's later reply has been recorded. */
  pending?: Promise<void> | undefined;
}

export class Receipts {
  /** All collections have the oldest receipt first. */
  readonly #all = new Map<string, Receipt>();
  readonly #byCaller = new Map<string, Receipt[]>();
  readonly #large = new Set<Receipt>();
  #largeBytes = 0;

  get size(): number {
    return this.#all.size;
  }

  find(caller: string, once: string): Receipt | undefined {
    return this.#all.get(idOf({ caller, once }));
  }

  /**
   * Whether a receipt for this caller can be added. A new receipt may evict only an older one of
   * the same caller, because otherwise one caller could make another caller's retried event run
   * twice.
   */
  hasSpaceFor(caller: string): boolean {
    const isReplacing = this.#byCaller.get(caller)?.length === ROOMS.receiptsPerCaller;
    return isReplacing || this.size < ROOMS.maxReceipts;
  }

  add(fields: Omit<Receipt, 'outcome'>): Receipt {
    const receipt = { ...fields, outcome: null };
    const own = this.#byCaller.get(receipt.caller) ?? [];
    this.#byCaller.set(receipt.caller, own);
    this.#all.set(idOf(receipt), receipt);
    if (own.push(receipt) > ROOMS.receiptsPerCaller) this.#removeOldestOf(receipt.caller);
    return receipt;
  }

  /**
   * Stores the outcome in its receipt. If large outcomes then exceed their memory limit, the oldest
   * are dropped. Their receipts stay, and still prevent a second run.
   */
  record(receipt: Receipt, outcome: Uint8Array): void {
    if (this.#all.get(idOf(receipt)) !== receipt) return;
    // A copy, since a view would retain its whole buffer.
    receipt.outcome = new Uint8Array(outcome);
    if (outcome.length <= ROOMS.smallOutcomeBytes) return;
    this.#large.add(receipt);
    this.#largeBytes += outcome.length;
    for (const oldest of this.#large) {
      if (this.#largeBytes <= ROOMS.maxOutcomeBytes) return;
      this.#dropOutcome(oldest);
    }
  }

  expire(now: number): void {
    for (const { caller, until } of this.#all.values()) {
      if (until > now) return;
      this.#removeOldestOf(caller);
    }
  }

  /** The newest receipts that fit into `maxBytes`. Longer outcomes get the space that is left. */
  save(maxBytes: number, now: number): MovedReceipt[] {
    this.expire(now);
    const count = Math.max(0, Math.floor(maxBytes / ROOMS.receiptBytes));
    const newest = [...this.#all.values()].reverse().slice(0, count);
    let freeBytes = maxBytes - newest.length * ROOMS.receiptBytes;
    const moved = newest.map(({ caller, once, event, until, outcome }): MovedReceipt => {
      const extraBytes = Math.max(0, (outcome?.length ?? 0) - ROOMS.reservedOutcomeBytes);
      const kept = extraBytes <= freeBytes ? outcome : null;
      if (kept) freeBytes -= extraBytes;
      return [caller, once, event, until - now, kept];
    });
    return moved.reverse();
  }

  restore(moved: readonly MovedReceipt[], savedAt: number): void {
    for (const [caller, once, event, leftMs, outcome] of moved) {
      if (this.find(caller, once)) continue;
      const receipt = this.add({ caller, once, event, until: savedAt + leftMs });
      if (outcome) this.record(receipt, outcome);
    }
  }

  #removeOldestOf(caller: string): void {
    const own = this.#byCaller.get(caller) ?? [];
    const oldest = own.shift();
    if (own.length === 0) this.#byCaller.delete(caller);
    if (!oldest) return;
    this.#all.delete(idOf(oldest));
    this.#dropOutcome(oldest);
  }

  #dropOutcome(receipt: Receipt): void {
    if (this.#large.delete(receipt)) this.#largeBytes -= receipt.outcome?.length ?? 0;
    receipt.outcome = null;
  }
}

/** A space cannot occur in base64, so different pairs have different ids. */
function idOf({ caller, once }: Pick<Receipt, 'caller' | 'once'>): string {
  return `${caller} ${once}`;
}
