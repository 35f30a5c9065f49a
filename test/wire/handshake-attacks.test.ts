import { describe, expect, test } from 'vitest';
import { FRAME } from '../../src/wire/framing/frame.ts';
import { allOrFew } from '../support/cases.ts';
import {
  acceptor,
  configOf,
  dialer,
  flip,
  isAgreed,
  keyPairOf,
  keysOf,
  opened,
  raw,
  run,
} from './nodes.ts';

describe('with any bit flipped in transit', () => {
  test.each([
    ['H1', 0],
    ['H2', 1],
    ['H3', 2],
    ['H4', 3],
  ])('the handshake message %s is refused by at least one side', (_, message) => {
    const bits = (run(dialer(), acceptor()).frames[message]?.length ?? 0) * 8;
    expect(bits).toBeGreaterThan(250);
    const passed: number[] = [];
    // The frame reader checks the four bytes of the length.
    for (let bit = 32; bit < bits; bit += allOrFew(1, 5)) {
      const tamper = (bytes: Uint8Array, at: number) => (at === message ? flip(bytes, bit) : bytes);
      const outcome = run(dialer(), acceptor(), tamper);
      if (isAgreed(outcome) || keysOf(outcome.dialer)) passed.push(bit);
    }
    expect(passed).toEqual([]);
  });

  test.each([
    ['H1', 0],
    ['H2', 1],
  ])(
    'in the handshake message %s, the dialer gets no session, even in a cluster without a secret',
    (_, message) => {
      const none = { psks: [] };
      const bits = (run(dialer(none), acceptor(none)).frames[message]?.length ?? 0) * 8;
      // Fewer bits: with and without a secret, the same code reads the fields.
      for (let bit = 32; bit < bits; bit += allOrFew(3, 11)) {
        const tamper = (bytes: Uint8Array, at: number) =>
          at === message ? flip(bytes, bit) : bytes;
        expect(keysOf(run(dialer(none), acceptor(none), tamper).dialer)).toBe(null);
      }
    },
  );
});

describe('replaying a recorded handshake:', () => {
  const recorded = run(dialer(), acceptor()).frames.map((bytes) => opened(bytes));
  const [h1, h2, h3, h4] = recorded;
  const nothing: [number, Uint8Array] = [0, raw('')];

  test("the dialer's greeting and proof (H1, H3) open no second session", () => {
    const a = acceptor({}, { nonce: new Uint8Array(32).fill(0xad) });
    expect(a.hello(...(h1 ?? nothing)).ok).toBe(true);
    expect(a.proved(...(h3 ?? nothing))).toMatchObject({ ok: false, failure: 'auth' });
  });

  test("the dialer's greeting and proof (H1, H3) open no session with another node", () => {
    const self = { id: 'c@10.0.0.3:4369', uid: '3'.repeat(32), incarnation: 1_000 };
    const a = acceptor({ self });
    a.hello(...(h1 ?? nothing));
    expect(a.proved(...(h3 ?? nothing))).toMatchObject({ ok: false, failure: 'auth' });
  });

  test("the acceptor's challenge and answer (H2, H4) are refused by a second dialer", () => {
    const d = dialer({}, { nonce: new Uint8Array(32).fill(0xd2) });
    expect(d.challenged(...(h2 ?? nothing)).ok).toBe(true);
    d.prove();
    expect(d.accepted(...(h4 ?? nothing))).toEqual({ ok: false, failure: 'auth' });
  });

  test('a proof is accepted only once', () => {
    const a = acceptor();
    a.hello(...(h1 ?? nothing));
    expect(a.proved(...(h3 ?? nothing)).ok).toBe(true);
    expect(a.proved(...(h3 ?? nothing))).toMatchObject({ ok: false, failure: 'protocol' });
  });
});

test('a malformed proof is refused before keys are exchanged', () => {
  let exchanges = 0;
  const agree = () => {
    exchanges += 1;
    return null;
  };
  const a = acceptor({}, { keyPair: { ...keyPairOf(2), agree } });
  a.hello(...opened(dialer().hello()));
  const tooShort = new Uint8Array(31);
  expect(a.proved(FRAME.prove, tooShort)).toEqual({ ok: false, failure: 'protocol', send: null });
  expect(exchanges).toBe(0);
});

describe('in a reflection attack on the handshake', () => {
  test('a node that receives its own greeting fails with `self`', () => {
    const config = configOf('a');
    const outcome = run(dialer(config), acceptor(config));
    expect(outcome).toMatchObject({ dialer: 'self', acceptor: 'self' });
  });

  test('a dialer that receives its own uid fails with `self`', () => {
    const other = acceptor({ self: { ...configOf('b').self, uid: '9'.repeat(32) } });
    const d = dialer({ self: { ...configOf('a').self, uid: '1'.repeat(32) } });
    const greeted = other.hello(...opened(d.hello()));
    const [type, body] = opened(greeted.send ?? raw(''));
    const text = Buffer.from(body).toString('hex').replace('9'.repeat(32), '1'.repeat(32));
    expect(d.challenged(type, raw(text))).toEqual({ ok: false, failure: 'self' });
  });

  test("the dialer's own messages are not accepted as replies", () => {
    const d = dialer();
    expect(d.challenged(...opened(d.hello()))).toEqual({ ok: false, failure: 'protocol' });
    const again = dialer();
    const greeted = acceptor().hello(...opened(again.hello()));
    again.challenged(...opened(greeted.send ?? raw('')));
    const [, proof] = opened(again.prove());
    const body = Buffer.concat([new Uint8Array(9), proof]);
    expect(again.accepted(FRAME.accept, body)).toEqual({ ok: false, failure: 'auth' });
  });
});
