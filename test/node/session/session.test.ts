import { describe, expect, it, vi } from 'vitest';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { A, B, outwardSealer, SEALED_SUITES, sessionPair } from '../session-pair.ts';

const ping = (nonce: number) => ({ type: 'ping', nonce }) as const;

describe.each(SEALED_SUITES)('a session with %s records', (_name, suite) => {
  it('joins the messages of one tick into one record, in order', () => {
    const { clock, a, b } = sessionPair({}, suite);
    for (const nonce of [1, 2, 3]) a.session.send(ping(nonce));
    expect(a.counters.get('records.out')).toBe(0);
    clock.advance(5);
    expect(b.messages).toEqual([ping(1), ping(2), ping(3)]);
    expect(a.counters.get('records.out')).toBe(1);
    expect(b.counters.get('records.in')).toBe(1);
  });

  it("is confirmed once on the accepting side, by the first record, before that record's messages are delivered", () => {
    const { clock, a, b } = sessionPair({}, suite);
    a.session.send(ping(1));
    clock.advance(5);
    a.session.send(ping(2));
    b.session.send(ping(3));
    clock.advance(5);
    expect(b.log).toEqual(['confirmed', 'ping', 'ping']);
    // The handshake has proven the keys to the dialer.
    expect(a.log).toEqual(['ping']);
  });

  it('splits many messages into several records, and passes them to the link in one write', () => {
    const { clock, a, b } = sessionPair({}, suite);
    const write = vi.spyOn(a.link, 'write');
    const nonces = Array.from({ length: 20_000 }, (_, index) => index);
    for (const nonce of nonces) a.session.send(ping(nonce));
    clock.advance(5);
    expect(b.messages).toEqual(nonces.map(ping));
    expect([a.counters.get('records.out'), write.mock.calls.length]).toEqual([157, 1]);
    expect(b.ends).toEqual([]);
  });

  it('resets its measured silence, and the allowance for local pauses, whenever a record arrives', () => {
    const { clock, a, b } = sessionPair({}, suite);
    clock.advance(500);
    b.session.paused(100);
    expect(b.session.liveness.silenceMs(clock.now())).toBe(400);
    a.session.send(ping(1));
    clock.advance(1);
    expect(b.session.liveness.silenceMs(clock.now())).toBe(0);
    clock.advance(500);
    expect(b.session.liveness.silenceMs(clock.now())).toBe(500);
  });

  it('rotates its keys when they are old, without losing a message', () => {
    const { clock, a, b } = sessionPair({ rekeyIntervalMs: 1_000 }, suite);
    for (let nonce = 0; nonce < 5; nonce += 1) {
      a.session.send(ping(nonce));
      b.session.send(ping(nonce));
      clock.advance(1_000);
    }
    expect(b.messages).toEqual([0, 1, 2, 3, 4].map(ping));
    expect(a.messages).toHaveLength(5);
    // Five messages, and a key rotation before each of the last four.
    expect(b.counters.get('records.in')).toBe(9);
  });

  it('rotates its keys after a set number of records', () => {
    const { clock, a, b } = sessionPair({ recordsPerKey: 2 }, suite);
    for (let nonce = 0; nonce < 6; nonce += 1) {
      a.session.send(ping(nonce));
      clock.advance(2);
    }
    expect(b.messages).toEqual([0, 1, 2, 3, 4, 5].map(ping));
    expect(b.counters.get('records.in')).toBeGreaterThan(6);
  });

  it.each([
    ['forged', Uint8Array.of(0, 0, 0, 40, 16, ...new Uint8Array(40))],
    ['of no known type', Uint8Array.of(0, 0, 0, 1, 99, 0)],
    ['too long', Uint8Array.of(255, 255, 255, 255, 16)],
    ['of another time', Uint8Array.of(0, 0, 0, 1, 1, 0)],
  ])('ends as tampered by a record that is %s', (_, bytes) => {
    const { clock, a, b } = sessionPair({}, suite);
    a.link.write(bytes);
    a.session.send(ping(1));
    clock.advance(5);
    expect(b.ends).toEqual(['tampered']);
    expect(b.messages).toEqual([]);
    expect(b.session.isOpen).toBe(false);
    expect(a.ends).toEqual(['closed']);
  });

  it.each([
    [0, ['tampered']],
    [1, ['tampered']],
    [65_535, ['tampered']],
    [65_536, []],
  ])(
    'requires non-final parts of a message to have exactly 65,536 bytes (part of %d bytes)',
    (bytes, ends) => {
      const { clock, a, b } = sessionPair({}, suite);
      a.session.send(ping(1));
      clock.advance(5);
      const sealer = outwardSealer(suite);
      // Uses up the sequence number of the ping.
      sealer.seal(FRAME.control, new Uint8Array(0));
      a.link.write(sealer.seal(FRAME.part, new Uint8Array(bytes)));
      clock.advance(5);
      expect(b.messages).toEqual([ping(1)]);
      expect(b.ends).toEqual(ends);
    },
  );

  it('ends once when the network drops the link', () => {
    const { clock, network, a, b } = sessionPair({}, suite);
    network.crash(B);
    clock.advance(5);
    expect(a.ends).toEqual(['closed']);
    expect(b.ends).toEqual([]);
    a.session.send(ping(1));
    clock.advance(5);
    expect(a.ends).toEqual(['closed']);
  });

  it('when closed locally, sends its queued messages and does not notify its owner', () => {
    const { clock, a, b } = sessionPair({}, suite);
    a.session.send(ping(1));
    a.session.close();
    a.session.close();
    a.session.send(ping(2));
    clock.advance(5);
    expect(b.messages).toEqual([ping(1)]);
    expect([a.ends, b.ends]).toEqual([[], ['closed']]);
  });

  it('when it is aborted locally with `cut`, discards its queued messages', () => {
    const { clock, a, b } = sessionPair({}, suite);
    a.session.send(ping(1));
    a.session.cut();
    clock.advance(5);
    expect(b.messages).toEqual([]);
    expect([a.ends, b.ends]).toEqual([[], ['closed']]);
  });

  it('delivers nothing more once its owner has closed it, even from the same record', () => {
    const { clock, a, b } = sessionPair({}, suite);
    b.react = () => b.session.close();
    a.session.send(ping(1));
    a.session.send(ping(2));
    clock.advance(5);
    expect(b.messages).toEqual([ping(1)]);
  });

  it('ends as `stalled` when the peer does not read and `maxControlQueueBytes` is exceeded', () => {
    const { clock, network, a } = sessionPair({ maxControlQueueBytes: 1_000 }, suite);
    network.cut(A, B);
    const startedAt = clock.now();
    a.session.send(ping(1));
    clock.advance(300);
    expect(a.session.stalledMs(startedAt)).toBe(0);
    for (let nonce = 0; nonce < 100_000 && a.session.isOpen; nonce += 1) {
      a.session.send(ping(nonce));
      clock.settle();
    }
    expect(a.ends).toEqual(['stalled']);
  });
});
