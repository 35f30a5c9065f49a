/**
 * The messages that wait for room in an actor's mailbox, in their order. They are kept encoded,
 * because small objects take ten times as much memory as their bytes.
 */
import type { Foreign } from '../../codec/foreign.ts';
import { Reader } from '../../codec/reader.ts';
import { Writer } from '../../codec/writer.ts';
import { Fifo } from '../../support/fifo.ts';
import { DATA } from '../../wire/data.ts';
import type { Association } from './association.ts';

/** Messages are encoded together up to this size, because each buffer has an overhead. */
const BATCH_BYTES = 65_536;
/** The memory of an entry, apart from its messages. */
const ENTRY_BYTES = 256;

/** Consecutive messages from one node, or one ask. */
interface Entry {
  readonly from: Association;
  bytes: number;
  /** The size of its largest message. */
  largest: number;
  count: number;
  messages: Fifo<{ readonly value: unknown }> | Uint8Array;
  /** Passes the ask to the actor. */
  readonly ask?: () => void;
}

export class Backlog {
  bytes = 0;
  /** The number of sent messages, without asks. */
  sendCount = 0;
  readonly #foreign: Foreign;
  readonly #entries = new Fifo<Entry>();
  #last: Entry | undefined;

  constructor(foreign: Foreign) {
    this.#foreign = foreign;
  }

  /** An upper bound for the size of the next message. Undefined if none waits. */
  get nextBytes(): number | undefined {
    return this.#entries.first?.largest;
  }

  add(value: unknown, from: Association, bytes: number): void {
    const last = this.#last;
    const entry = last?.from === from && last.bytes < BATCH_BYTES ? last : this.#begin(from);
    if (entry.messages instanceof Fifo) entry.messages.push({ value });
    this.#count(entry, bytes);
    this.sendCount += 1;
  }

  addAsk(ask: () => void, from: Association, bytes: number): void {
    this.#count(this.#begin(from, ask), bytes);
    this.#last = undefined;
  }

  /** Removes the oldest message, and passes it to `receive` unless it is an ask. */
  takeNext(receive: (message: unknown, from: Association) => void): void {
    const entry = this.#entries.first;
    if (!entry) return;
    if (entry === this.#last) this.#last = undefined;
    if (!(entry.messages instanceof Fifo)) entry.messages = this.#decode(entry.messages);
    entry.count -= 1;
    if (entry.count === 0) {
      this.#entries.shift();
      this.bytes -= entry.bytes + ENTRY_BYTES;
    }
    if (entry.ask) return entry.ask();
    this.sendCount -= 1;
    receive(entry.messages.shift()?.value, entry.from);
  }

  #begin(from: Association, ask?: () => void): Entry {
    const last = this.#last;
    if (last?.messages instanceof Fifo) last.messages = this.#encode(last.messages);
    this.#last = {
      from,
      bytes: 0,
      largest: 0,
      count: 0,
      messages: new Fifo(),
      ...(ask && { ask }),
    };
    this.#entries.push(this.#last);
    this.bytes += ENTRY_BYTES;
    return this.#last;
  }

  #count(entry: Entry, bytes: number): void {
    entry.count += 1;
    entry.bytes += bytes;
    entry.largest = Math.max(entry.largest, bytes);
    this.bytes += bytes;
  }

  #encode(messages: Fifo<{ readonly value: unknown }>): Uint8Array {
    const writer = new Writer(this.#foreign);
    writer.begin(0);
    for (const { value } of messages.take()) {
      // Without a code in between, three small numbers could look like a mark of Buffers.
      writer.number(DATA.send);
      writer.payloadUpTo(value, Number.MAX_SAFE_INTEGER);
      writer.markBuffers();
    }
    return writer.finishCopy(0);
  }

  #decode(bytes: Uint8Array): Fifo<{ readonly value: unknown }> {
    // These bytes are our own, so the reader needs no clock to limit its time.
    const reader = new Reader(this.#foreign, () => 0);
    reader.begin(bytes, bytes.length + 1);
    const messages = new Fifo<{ readonly value: unknown }>();
    while (!reader.isAtEnd && reader.number() === DATA.send)
      messages.push({ value: reader.value() });
    return messages;
  }
}
