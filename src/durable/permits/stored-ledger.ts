/**
 * This node's copy of the ledger of one `limit()`, and its estimate of the store's clock. The
 * ledger is the row in the store that says which nodes hold and want the limit's permits.
 */
import { UnreadableRecordError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { PERMITS } from '../../limits/steps.ts';
import type { Clock, Random } from '../../ports.ts';
import { randomId } from '../store/entity-store.ts';
import type { LimitRow, LimitSession } from '../store/limit-session.ts';
import { EMPTY_LEDGER, type Ledger, type StoreTime } from './ledger-state.ts';

export interface LedgerHost {
  readonly store: LimitSession;
  readonly clock: Clock;
  readonly random: Random;
}

/** The ledger as this node has last read or written it, with an estimate of the store's clock. */
export interface Sight {
  readonly ledger: Ledger;
  readonly time: StoreTime;
  /** When the statement was sent, on this node's monotonic clock. */
  readonly sentAt: number;
}

interface Copy {
  readonly ledger: Ledger;
  readonly tag: number | null;
  /**
   * The store's clock when it last read or wrote the row for this node. That moment lies between
   * `sentAt` and `receivedAt`, which are times on this node's monotonic clock.
   */
  readonly storeTime: number;
  readonly sentAt: number;
  readonly receivedAt: number;
}

export class StoredLedger {
  /** The ledger that the store has last returned. It may be out of date, so no decision uses it. */
  lastSeen = EMPTY_LEDGER;
  readonly #name: string;
  readonly #host: LedgerHost;
  #copy: Copy | null = null;

  constructor(name: string, host: LedgerHost) {
    this.#name = name;
    this.#host = host;
  }

  /**
   * Returns the ledger, and a lower and an upper bound for the current time on the store's clock.
   * It reads from the store if `mustRead` is set or this node's copy is old.
   */
  async get(mustRead: boolean): Promise<Sight> {
    const { store, clock } = this.#host;
    const known = this.#copy;
    const isRecent = known !== null && clock.now() - known.sentAt < PERMITS.maxGapMs;
    const { ledger, storeTime, sentAt, receivedAt } =
      isRecent && !mustRead ? known : await this.#run(() => store.readLimit(this.#name));
    const now = clock.now();
    const earliest = Math.floor(storeTime + now - receivedAt);
    // Add 1 ms to the upper bound, because the store rounds its time down to whole milliseconds.
    return { ledger, sentAt, time: { earliest, latest: Math.ceil(storeTime + 1 + now - sentAt) } };
  }

  /** Replaces the ledger that `get` returned. False if another node has replaced it first. */
  async swap(ledger: Ledger): Promise<boolean> {
    const { store, random } = this.#host;
    const body = encodeLedger(ledger);
    const swap = { name: this.#name, was: this.#copy?.tag ?? null, tag: randomId(random), body };
    return (await this.#run(() => store.swapLimit(swap))).tag === swap.tag;
  }

  async #run(statement: () => Promise<LimitRow>): Promise<Copy> {
    const { clock } = this.#host;
    const sentAt = clock.now();
    this.#copy = null;
    const { tag, body, now: storeTime } = await statement();
    const receivedAt = clock.now();
    this.#copy = {
      ledger: body ? decodeLedger(body) : EMPTY_LEDGER,
      tag,
      storeTime,
      sentAt,
      receivedAt,
    };
    this.lastSeen = this.#copy.ledger;
    return this.#copy;
  }
}

/** A limit's row holds the JSON of `[format, ledger]`. Formats 1 and 2 have the same layout. */
export function encodeLedger(ledger: Ledger): Uint8Array {
  return Buffer.from(JSON.stringify([2, ledger]));
}

export function decodeLedger(body: Uint8Array): Ledger {
  const [format, ledger] = JSON.parse(Buffer.from(body).toString());
  if (format === 1 || format === 2) return ledger;
  throw new UnreadableRecordError(`it has format ${preview(format)}, not 1 or 2`);
}
