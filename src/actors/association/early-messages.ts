/**
 * Until 2.0.0 is gone: a guest writes its first messages to a node before it knows that node's
 * version of the wire. A node of 2.0.0 would close the link at a Temporal value, so this module
 * reads those messages back, and writes all the others again.
 */
import type { Foreign } from '../../codec/foreign.ts';
import { Reader } from '../../codec/reader.ts';
import { Writer } from '../../codec/writer.ts';
import { NotSerializableError } from '../../errors/actors.ts';
import { Inflow } from '../../node/session/inflow.ts';
import { Outbox } from '../../node/session/outbox.ts';
import type { Bytes } from '../../ports.ts';
import { DATA, type DataSink, readData, SYSTEM_ACTOR, writeAsk } from '../../wire/data.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../wire/framing/record.ts';
import { writePayload } from './message-writing.ts';

export interface RefusedMessage {
  readonly target: number;
  /** Null for a one-way message. */
  readonly ask: number | null;
  readonly payload: unknown;
  readonly error: Error;
}

const ignore = (): void => {};

/** Moves the messages that the peer can read to the outbox of its link, and returns the others. */
export function handOverReadable(
  waiting: Outbox,
  to: Outbox,
  foreign: Foreign,
  wire: number,
): readonly RefusedMessage[] {
  const refused: RefusedMessage[] = [];
  const put = (target: number, ask: number | null, payload: unknown, timeoutMs = 0) => {
    const writer = to.open(true);
    if (writer === null) return;
    writer.number(ask === null ? DATA.send : DATA.ask);
    writer.number(target);
    if (ask !== null) {
      writeAsk(writer, ask);
      writer.number(timeoutMs);
    }
    try {
      writePayload({ wire }, to, writer, payload, foreign, target);
      to.close(target, ask === null && target !== SYSTEM_ACTOR);
    } catch (error) {
      if (!(error instanceof NotSerializableError)) throw error;
      refused.push({ target, ask, payload, error });
    }
  };
  const sink: DataSink = {
    isClosed: false,
    sent: (target, payload) => put(target, null, payload),
    asked: (target, ask, timeoutMs, payload) => put(target, ask, payload, timeoutMs),
    cancelled: (ask) => {
      const writer = to.open(true);
      if (writer === null) return;
      writer.number(DATA.cancel);
      writeAsk(writer, ask);
      to.close(SYSTEM_ACTOR);
    },
    // Without a link, the peer has asked nothing, and nothing is counted.
    replied: ignore,
    failed: ignore,
    tallied: ignore,
  };
  const { maxMessageBytes } = waiting;
  const [reader, inflow] = [new Reader(foreign, () => 0), new Inflow(maxMessageBytes)];
  const read = (whole: Bytes) => readData(whole, reader, sink);
  const writePart = (type: number, body: Uint8Array) => void inflow.take(type, body, read);
  const write = (type: number, padded: Buffer) =>
    writePart(type, padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES));
  const host = { queuedBytes: () => 0, plan: ignore, write, writePart };
  const limits = { maxMessageBytes, maxDataQueueBytes: Number.POSITIVE_INFINITY };
  const between = new Outbox(host, limits, new Writer(foreign));
  waiting.handOver(between);
  between.flush(true);
  between.handOver(to);
  return refused;
}
