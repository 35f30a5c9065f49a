/** An association with room for a given number of messages, and the messages that arrive. */

import { Association, type AssociationHost } from '../../src/actors/association/association.ts';
import { Writer } from '../../src/codec/writer.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { Outbox } from '../../src/node/session/outbox.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../src/wire/framing/record.ts';
import { foreign, partHost } from './part-host.ts';

const LIMITS = { maxDataQueueBytes: 1_000_000, maxMessageBytes: 10_000 };
const UID = '00'.repeat(16);

class NarrowOutbox extends Outbox {
  room = Number.POSITIVE_INFINITY;

  override open(): Writer | null {
    if (this.room === 0) return null;
    this.room -= 1;
    return super.open();
  }
}

export class NarrowPeer {
  readonly clock = new TestClock();
  readonly association: Association;
  readonly #heard: unknown[] = [];
  readonly #lane: NarrowOutbox;

  constructor(name = 'peer') {
    const host: AssociationHost = {
      ...partHost(this.clock, { maxPendingAsks: 10 }),
      table: {
        get: () => ({
          receive: (message) => this.#heard.push(message),
          receiveAsk: () => {},
          snapshot: () => null,
          stop: () => {},
        }),
      },
    };
    const write = (_: number, padded: Buffer) => {
      far.receive(padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES));
    };
    const queue = { queuedBytes: () => 0, plan: () => {}, write, writePart: () => {} };
    this.#lane = new NarrowOutbox(queue, LIMITS, new Writer(foreign));
    const nodeId = NodeId.parse(`${name}@10.0.0.1:4369`);
    const far = new Association(nodeId, UID, new Outbox(queue, LIMITS, new Writer(foreign)), host);
    this.association = new Association(nodeId, UID, this.#lane, host);
  }

  /** The number of messages that fit from now on. */
  set room(messages: number) {
    this.#lane.room = messages;
  }

  get heard(): readonly unknown[] {
    this.#lane.flush();
    return this.#heard;
  }
}
