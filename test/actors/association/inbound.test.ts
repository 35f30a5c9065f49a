import { describe, expect, test, vi } from 'vitest';
import { Inbound } from '../../../src/actors/association/inbound.ts';
import { Writer } from '../../../src/codec/writer.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import type { DataReceiver } from '../../../src/node/session/session.ts';
import { TimeSlices } from '../../../src/transport/time-slices.ts';
import { DATA } from '../../../src/wire/data.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../../src/wire/framing/record.ts';
import { NarrowPeer } from '../narrow-peer.ts';

const LIMITS = { maxDataQueueBytes: 1_000_000, maxMessageBytes: 100_000 };
const nobody = { toParts: () => null, fromParts: () => undefined };

function outbox(write: (body: Buffer) => void = () => {}): Outbox {
  const host = {
    queuedBytes: () => 0,
    plan: () => {},
    write: (_: number, padded: Buffer) =>
      write(padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES)),
    writePart: () => {},
  };
  return new Outbox(host, LIMITS, new Writer(nobody));
}

function recordOf(payload: unknown): Uint8Array {
  const bodies: Buffer[] = [];
  const writing = outbox((body) => bodies.push(body));
  const writer = writing.open();
  writer?.number(DATA.send);
  writer?.number(1);
  writer?.payload(payload);
  writing.close();
  writing.flush();
  const [body] = bodies;
  if (!body) throw new Error('it was written');
  return body;
}

/** A session that ends when the test says so. */
class Carrier {
  readonly outbox = outbox();
  isOver = false;
  receiver: DataReceiver | null = null;
  cuts = 0;

  cut(): void {
    this.cuts += 1;
  }

  reject(): void {
    this.cut();
  }
}

/**
 * An `Inbound` that reads from two links, `former` and `present`, of which the second replaces the
 * first.
 */
function startMoved() {
  const peer = new NarrowPeer();
  const [former, present] = [new Carrier(), new Carrier()];
  const limits = { maxDataQueueBytes: 1_048_576, maxMessageBytes: 4_096 };
  const ended = () => peer.association.sent(1, 'the end');
  const polls: (() => void)[] = [];
  const clock = {
    nowMs: 0,
    now: () => clock.nowMs,
    afterPoll: (run: () => void) => polls.push(run),
  };
  const bugs: unknown[] = [];
  const reporter = { bug: (error: unknown) => bugs.push(error) };
  const host = { limits, ports: { clock }, reporter, slices: new TimeSlices(clock) };
  const inbound = new Inbound(peer.association, former, host, ended);
  /** Ends a turn of the event loop. */
  const poll = () => {
    for (const run of polls.splice(0)) run();
  };
  inbound.move(present);
  return { peer, inbound, former, present, clock, poll, bugs };
}

describe('data that arrives on a new link while the link that it replaces is still open', () => {
  test('is buffered as a copy, since the link reuses its read buffer', () => {
    const { peer, inbound, former, present } = startMoved();
    const record = new Uint8Array(recordOf('second'));
    inbound.received(present, record);
    record.fill(0);
    former.isOver = true;
    inbound.over();
    expect(peer.heard).toEqual(['second']);
  });

  test('waits until the older link has ended', () => {
    const { peer, inbound, former, present } = startMoved();
    inbound.received(present, recordOf('second'));
    inbound.received(former, recordOf('first'));
    expect(peer.heard).toEqual(['first']);
    former.isOver = true;
    inbound.over();
    inbound.received(present, recordOf('third'));
    expect(peer.heard).toEqual(['first', 'second', 'third']);
  });

  test('is buffered up to a limit; beyond it the older link is cut, and nothing is lost', () => {
    const { peer, inbound, former, present } = startMoved();
    // The limit is 16 of these, with their headers and 256 bytes of overhead each.
    const full = (n: number) => `${n}`.padEnd(65_536 - 5);
    expect(recordOf(full(0)).length).toBe(65_536);
    for (let n = 0; n < 16; n += 1) inbound.received(present, recordOf(full(n)));
    expect(former.cuts).toBe(0);
    inbound.received(present, recordOf('more'));
    expect([former.cuts, present.cuts]).toEqual([1, 0]);
    former.isOver = true;
    inbound.over();
    expect(peer.heard.map((text) => String(text).trimEnd())).toEqual([
      ...['0', '1', '2', '3', '4', '5', '6', '7', '8', '9', '10', '11', '12', '13', '14', '15'],
      'more',
    ]);
  });

  test('is delivered before the peer is reported as gone, if the peer says goodbye on the new link', () => {
    const { peer, inbound, former, present } = startMoved();
    inbound.received(present, recordOf('second'));
    inbound.gone();
    inbound.received(former, recordOf('first'));
    expect(peer.heard).toEqual(['first']);
    former.isOver = true;
    inbound.over();
    expect(peer.heard).toEqual(['first', 'second', 'the end']);
  });

  test('closes the new link when an internal error prevents reading the data, and the error is reported', () => {
    const { bugs, inbound, former, present } = startMoved();
    inbound.received(present, recordOf('x'));
    vi.spyOn(inbound.association, 'receive').mockImplementation(() => {
      throw new Error('a bug');
    });
    former.isOver = true;
    inbound.over();
    expect(bugs).toEqual([new Error('a bug')]);
    expect(present.cuts).toBe(1);
  });

  test('does not count against the buffer limit of a later link replacement', () => {
    const { inbound, former, present } = startMoved();
    for (let n = 0; n < 12; n += 1) inbound.received(present, recordOf('x'.padEnd(65_000)));
    former.isOver = true;
    inbound.over();
    const next = new Carrier();
    inbound.move(next);
    for (let n = 0; n < 12; n += 1) inbound.received(next, recordOf('x'.padEnd(65_000)));
    expect(present.cuts).toBe(0);
  });
});

describe('data that arrives on a new link while two replaced links are still open', () => {
  function startMovedTwice() {
    const { present: second, ...moved } = startMoved();
    const third = new Carrier();
    moved.inbound.move(third);
    const end = (carrier: Carrier) => {
      carrier.isOver = true;
      moved.inbound.over();
    };
    return { ...moved, second, third, end };
  }

  test('is delivered after both older links have ended, and no link is cut', () => {
    const { peer, inbound, former, second, third, end } = startMovedTwice();
    inbound.received(third, recordOf(4));
    inbound.received(second, recordOf(2));
    inbound.received(former, recordOf(1));
    end(former);
    inbound.received(second, recordOf(3));
    expect(peer.heard).toEqual([1, 2, 3]);
    end(second);
    expect(peer.heard).toEqual([1, 2, 3, 4]);
    expect([former.cuts, second.cuts, third.cuts]).toEqual([0, 0, 0]);
  });

  test('stays in order when the second link ends first, and the peer has gone', () => {
    const { peer, inbound, former, second, third, end } = startMovedTwice();
    inbound.received(third, recordOf(3));
    inbound.received(second, recordOf(2));
    inbound.gone();
    end(third);
    end(second);
    inbound.received(former, recordOf(1));
    end(former);
    expect(peer.heard).toEqual([1, 2, 3, 'the end']);
  });

  test('stays in order when a handler disconnects while the buffered records are read', () => {
    const { peer, inbound, former, second, third, end } = startMovedTwice();
    for (const n of [1, 2]) inbound.received(second, recordOf(n));
    inbound.received(third, recordOf(3));
    end(second);
    const receive = inbound.association.receive.bind(inbound.association);
    vi.spyOn(inbound.association, 'receive').mockImplementation((body) => {
      inbound.gone();
      end(third);
      return receive(body);
    });
    end(former);
    expect(peer.heard).toEqual([1, 2, 3, 'the end']);
  });

  test('shares the buffer limit with the data of the second link, and exceeding the limit cuts the oldest link', () => {
    const { inbound, former, second, third, end } = startMovedTwice();
    const fill = (carrier: Carrier, count: number) => {
      for (let n = 0; n < count; n += 1) inbound.received(carrier, recordOf('x'.padEnd(65_000)));
    };
    fill(second, 9);
    fill(third, 8);
    expect([former.cuts, second.cuts]).toEqual([1, 0]);
    end(former);
    fill(third, 8);
    expect(second.cuts).toBe(0);
    fill(third, 1);
    expect([second.cuts, third.cuts]).toEqual([1, 0]);
  });

  test('is delivered although the second link has carried a malformed record', () => {
    const { peer, inbound, former, second, third, end } = startMovedTwice();
    inbound.received(second, Uint8Array.of(99));
    inbound.received(third, recordOf('sound'));
    end(second);
    end(former);
    expect([peer.heard, second.cuts, third.cuts]).toEqual([['sound'], 1, 0]);
  });

  test('stops waiting on `cutReplaced`, which cuts both older links', () => {
    const { inbound, former, second, third } = startMovedTwice();
    inbound.cutReplaced();
    expect([former.cuts, second.cuts, third.cuts]).toEqual([1, 1, 0]);
  });
});

describe('a backlog on a replaced link and on the new one, if each record takes 3 ms', () => {
  function startBusy() {
    const moved = startMoved();
    const { clock, inbound } = moved;
    const receive = inbound.association.receive.bind(inbound.association);
    vi.spyOn(inbound.association, 'receive').mockImplementation((body) => {
      clock.nowMs += 3;
      return receive(body);
    });
    const arrive = (carrier: Carrier, ...payloads: unknown[]) => {
      for (const payload of payloads) inbound.received(carrier, recordOf(payload));
    };
    const end = (carrier: Carrier) => {
      carrier.isOver = true;
      inbound.over();
    };
    return { ...moved, arrive, end };
  }

  test('is read in time slices, between which timers can run', () => {
    const { peer, former, present, arrive, end, poll } = startBusy();
    arrive(present, 1, 2, 3, 4, 5);
    end(former);
    expect(peer.heard).toEqual([1, 2]);
    poll();
    expect(peer.heard).toEqual([1, 2, 3, 4]);
    poll();
    arrive(present, 6, 7, 8);
    expect(peer.heard).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('does not grow once the replaced link has ended, so the sender is slowed down', () => {
    const { peer, former, present, arrive, end } = startBusy();
    arrive(present, 1, 2, 3, 4, 5);
    end(former);
    arrive(present, 6, 7);
    expect(peer.heard).toEqual([1, 2, 3, 4]);
  });

  test('is not read all at once when many small records arrive behind large ones', () => {
    const { peer, former, present, arrive, end } = startBusy();
    arrive(present, ...Array(8).fill('x'.repeat(60_000)));
    end(former);
    arrive(present, ...Array(100).fill(0));
    expect(peer.heard).toHaveLength(3);
  });

  test('waits while the replaced link delivers more, so that this link can close in time', () => {
    const { peer, former, arrive, poll } = startBusy();
    arrive(former, 1, 2, 3);
    arrive(former, 4);
    expect(peer.heard).toEqual([1, 2]);
    poll();
    expect(peer.heard).toEqual([1, 2, 3, 4]);
  });

  test('is read at once as far as it exceeds the limit, and no link is cut', () => {
    const { peer, former, arrive } = startBusy();
    arrive(former, ...Array(20).fill('x'.repeat(65_000)));
    expect([peer.heard.length, former.cuts]).toEqual([4, 0]);
  });

  test('stays in order if the link is replaced ten more times, and the peer then leaves', () => {
    const { peer, inbound, former, present, arrive, end, poll } = startBusy();
    arrive(present, 1, 2, 3, 4);
    end(former);
    const carriers = [present];
    for (let n = 5; n <= 14; n += 1) {
      const next = new Carrier();
      inbound.move(next);
      arrive(next, n);
      end(carriers.at(-1) ?? present);
      carriers.push(next);
    }
    inbound.gone();
    expect(peer.heard).toEqual([1, 2]);
    for (let turn = 0; turn < 6; turn += 1) poll();
    expect(peer.heard).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 'the end']);
    expect(carriers.filter(({ cuts }) => cuts > 0)).toEqual([]);
  });

  test('is read to its end on `cutReplaced`, before a peer that has gone can return', () => {
    const { peer, inbound, former, present, arrive, end } = startBusy();
    arrive(present, 1, 2, 3, 4, 5);
    end(former);
    inbound.gone();
    inbound.cutReplaced();
    expect(peer.heard).toEqual([1, 2, 3, 4, 5, 'the end']);
  });
});

test('a node keeps reading at most eight replaced links, and cuts the oldest when a ninth is replaced', () => {
  const { inbound, former, present } = startMoved();
  for (let replaced = 1; replaced < 8; replaced += 1) inbound.move(new Carrier());
  expect(former.cuts).toBe(0);
  inbound.move(new Carrier());
  expect([former.cuts, present.cuts]).toEqual([1, 0]);
});
