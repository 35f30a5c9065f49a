/** What the events of one batch add to its write, beside the entity's record. */
import { textOf } from '../../errors/short-text.ts';
import type { Receipt, Reply } from '../executor/asks.ts';
import type { Refusal } from '../executor/execution.ts';
import type { Outgoing } from '../record/message.ts';
import { isOnce } from '../record/request-id.ts';
import type { RefusedRow } from '../store/entity-store.ts';
import type { RefusedCall } from './refusals.ts';
import type { Parts } from './stored-entity.ts';

export class BatchParts implements Parts {
  readonly receipts: Receipt[] = [];
  readonly messages: Outgoing[] = [];
  /** The ids of the inbox rows that the write deletes. */
  readonly ran: number[] = [];
  /** The inbox rows that become dead letters. */
  readonly refused: RefusedRow[] = [];
  /** The idempotency keys whose dead letters the write deletes, since their events have run. */
  readonly ranOnce: string[] = [];
  readonly refusedCalls: RefusedCall[] = [];
  /** Reported once the write has succeeded. */
  readonly deadLetters: { readonly event: unknown; readonly refusal: Refusal }[] = [];
  /** See `Envelope`. */
  inputPrint: string | null = null;
  /** The request ids of those of `refused` that have one, by row. */
  #refusedIds: Map<number, string> | null = null;

  /** A persistent receipt. Its expiry is set when it is stored. */
  addReceipt(id: string, hash: string | null, { bytes }: Reply): void {
    this.receipts.push({ id, print: hash, until: 0, answer: bytes });
  }

  refuseRow(row: number, id: string | null, at: number, { reason, cause }: Refusal): void {
    this.refused.push({ id: row, at, reason, error: textOf(cause ?? reason) });
    if (id === null) return;
    this.#refusedIds ??= new Map();
    this.#refusedIds.set(row, id);
  }

  /** An event with an idempotency key has run, so its refused copies are no dead letters. */
  noteRun(id: string): void {
    if (!isOnce(id)) return;
    this.ranOnce.push(id);
    for (const [row, refusedId] of this.#refusedIds ?? []) {
      const index = refusedId === id ? this.refused.findIndex((each) => each.id === row) : -1;
      if (index === -1) continue;
      this.refused.splice(index, 1);
      this.ran.push(row);
    }
  }
}
