/** Two associations without nodes. Their links send nothing until the test flushes them. */
import { expect, test } from 'vitest';
import { Association, type AssociationHost } from '../../../src/actors/association/association.ts';
import { DeadLetters } from '../../../src/actors/association/dead-letters.ts';
import { Writer } from '../../../src/codec/writer.ts';
import type { DeadLetter } from '../../../src/index.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { Inflow } from '../../../src/node/session/inflow.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import { createCounters } from '../../../src/system/counters.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../../src/wire/framing/record.ts';
import { foreign, partHost } from '../part-host.ts';

const A = NodeId.parse('a@10.0.0.1:4369');
const B = NodeId.parse('b@10.0.0.2:4369');
const UID = '00'.repeat(16);
const LIMITS = { maxDataQueueBytes: 1_000_000, maxMessageBytes: 400_000 };

class Link {
  isLossy = false;
  readonly outbox: Outbox;

  constructor(to: () => Association) {
    const inflow = new Inflow(LIMITS.maxMessageBytes);
    const carry = (type: number, body: Uint8Array) => {
      if (!this.isLossy) expect(inflow.take(type, body, (whole) => to().receive(whole))).toBe(null);
    };
    this.outbox = new Outbox(
      {
        queuedBytes: () => 0,
        plan: () => {},
        write: (type, padded) =>
          carry(type, padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES)),
        writePart: (type, part) => carry(type, part),
      },
      LIMITS,
      new Writer(foreign),
    );
  }
}

/** An association from a to b and its counterpart, which records messages and losses. */
function associations() {
  const clock = new TestClock();
  const counters = createCounters();
  const letters: DeadLetter[] = [];
  const heard: unknown[] = [];
  const host: AssociationHost = {
    ...partHost(clock),
    ports: { clock, counters },
    table: {
      get: () => ({
        receive: (message) => heard.push(message instanceof Uint8Array ? 'large' : message),
        receiveAsk: () => {},
        snapshot: () => null,
        stop: () => {},
      }),
    },
    deadLetters: new DeadLetters({ nodeId: B, uid: UID }, counters, (letter) =>
      letters.push(letter),
    ),
  };
  let link = new Link(() => far);
  const near = new Association(B, UID, link.outbox, host);
  const far: Association = new Association(A, UID, new Link(() => near).outbox, host);
  const replace = () => {
    link = new Link(() => far);
    near.move(link.outbox);
    far.move(new Link(() => near).outbox);
    return link;
  };
  return { near, far, letters, heard, counters, replace, flush: () => link.outbox.flush(true) };
}

test('a reply that overtakes an earlier large message does not cause a false report of lost messages when the link is replaced', () => {
  const { near, letters, heard, counters, replace, flush } = associations();
  near.send(1, new Uint8Array(200_000));
  replace();
  near.incomingAsks.reply(1, 7, 'to nobody');
  flush();
  replace();
  flush();
  expect(heard).toEqual(['large']);
  expect(counters.get('replies.late')).toBe(1);
  expect(letters).toEqual([]);
});

test('after a link is replaced, messages that the peer counts as sent but that never arrived are reported once as dead letters', () => {
  const { far, letters, replace } = associations();
  const missed = (count: number) => {
    far.tallied(count);
    return letters.splice(0).map((letter) => letter.count);
  };
  far.sent(1, 'one');
  // On the first link, no count from the peer is treated as a sign of lost messages.
  expect(missed(100)).toEqual([]);
  replace();
  far.sent(1, 'two');
  expect(missed(104)).toEqual([3]);
  far.sent(1, 'three');
  expect(missed(105)).toEqual([]);
  expect(missed(103)).toEqual([]);
  far.sent(1, 'four');
  expect(missed(105)).toEqual([1]);
});

test('messages sent over a lost link are reported as lost; replies are not', () => {
  const { near, letters, replace, flush } = associations();
  replace().isLossy = true;
  for (const message of ['one', 'two']) near.send(1, message);
  near.incomingAsks.reply(1, 7, 'to nobody');
  flush();
  replace();
  flush();
  expect(letters).toMatchObject([{ reason: 'lost', from: A, count: 2 }]);
});
