/**
 * Data messages. The body of a data record is a sequence of messages. Each message is a code, its
 * numbers and mostly a payload, all as MessagePack values.
 */

import { MalformedError } from '../codec/malformed.ts';
import type { Reader } from '../codec/reader.ts';
import { UnsupportedValueError } from '../codec/temporal-parts.ts';
import type { Writer } from '../codec/writer.ts';
import type { Bytes } from '../ports.ts';

/** The target of messages between the nodes themselves: the system actor of each node. */
export const SYSTEM_ACTOR = 0;

export const DATA = {
  send: 1,
  ask: 2,
  reply: 3,
  fail: 4,
  cancel: 5,
  /** The number of messages sent so far. It is sent after a change of links, to reveal losses. */
  tally: 6,
} as const;

export interface DataSink {
  /** True when nothing more may be delivered. `readData` then drops the rest of the record. */
  readonly isClosed: boolean;
  sent(target: number, payload: unknown, bytes: number): void;
  asked(target: number, ask: number, timeoutMs: number, payload: unknown, bytes: number): void;
  replied(ask: number, payload: unknown): void;
  failed(ask: number, payload: unknown): void;
  cancelled(ask: number): void;
  /** This runtime cannot create a value of the message. A number that it lacks is 0. */
  unreadable?(code: number, target: number, ask: number, error: Error): void;
  /** The peer has sent this number of messages so far. */
  tallied(count: number): void;
  /** Called after each message, whose handler may have taken long. */
  handled?(): void;
}

/**
 * Ask numbers exceed 32 bits, so they are written as two integers, which is shorter than a float.
 */
const ASK_UNIT = 65_536;

export function writeAsk(writer: Writer, ask: number): void {
  // With numbers beyond 32 bits, `%` takes ten times as long.
  const low = ask & (ASK_UNIT - 1);
  writer.number(low);
  writer.number((ask - low) / ASK_UNIT);
}

/** Writes a `tally` message, which has no payload. */
export function writeTally(writer: Writer, count: number): void {
  writer.number(DATA.tally);
  writeAsk(writer, count);
}

function readAsk(reader: Reader): number {
  const low = reader.number();
  const high = reader.number();
  if (low >= ASK_UNIT || high >= 2 ** 32)
    throw new MalformedError('the id of an ask is out of range');
  return high * ASK_UNIT + low;
}

/** Passes each message to the sink, in order. Returns null, or why the record is malformed. */
export function readData(body: Bytes, reader: Reader, sink: DataSink): string | null {
  reader.beginMessages(body);
  try {
    while (!reader.isAtEnd && !sink.isClosed) {
      readMessage(reader, sink);
      sink.handled?.();
    }
    return null;
  } catch (error) {
    if (error instanceof MalformedError) return error.message;
    throw error;
  }
}

function readMessage(reader: Reader, sink: DataSink): void {
  const code = reader.number();
  let target = 0;
  let ask = 0;
  try {
    switch (code) {
      case DATA.send: {
        target = reader.number();
        const unread = reader.unreadBytes();
        const payload = reader.value();
        return sink.sent(target, payload, unread - reader.unreadBytes());
      }
      case DATA.ask: {
        target = reader.number();
        ask = readAsk(reader);
        const timeoutMs = reader.number();
        const unread = reader.unreadBytes();
        const payload = reader.value();
        return sink.asked(target, ask, timeoutMs, payload, unread - reader.unreadBytes());
      }
      case DATA.reply: {
        ask = readAsk(reader);
        return sink.replied(ask, reader.value());
      }
      case DATA.fail: {
        ask = readAsk(reader);
        return sink.failed(ask, reader.value());
      }
      case DATA.cancel:
        return sink.cancelled(readAsk(reader));
      case DATA.tally:
        return sink.tallied(readAsk(reader));
      default:
        throw new MalformedError(`data message ${code} is not known`);
    }
  } catch (error) {
    if (!(error instanceof UnsupportedValueError && sink.unreadable)) throw error;
    sink.unreadable(code, target, ask, error);
  }
}
