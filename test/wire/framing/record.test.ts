import { describe, expect, test } from 'vitest';
import { Opener, Sealer } from '../../../src/wire/framing/record.ts';
import { opened } from '../nodes.ts';

const KEY = new Uint8Array(32).fill(0x4b);
const BODY = Uint8Array.of(1, 2, 3);
const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex');

function sealed(...bodies: readonly Uint8Array[]): Uint8Array[] {
  const sealer = new Sealer(KEY);
  return bodies.map((body) => sealer.seal(16, body));
}

function open(records: readonly Uint8Array[], key: Uint8Array | null = KEY): (string | null)[] {
  const opener = new Opener(key);
  return records.map((record) => hex(opener.open(...opened(record))));
}

describe('with authenticated records', () => {
  test('records that arrive in order are verified and returned', () => {
    const records = sealed(BODY, new Uint8Array(0), Uint8Array.of(9));
    expect(open(records)).toEqual(['010203', '', '09']);
  });

  test('every flipped bit of type, body and tag is detected', () => {
    const [record = BODY] = sealed(BODY);
    for (let bit = 4 * 8; bit < record.length * 8; bit += 1) {
      const flipped = new Uint8Array(record);
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(open([flipped])).toEqual([null]);
    }
  });

  test('a replayed, reordered or omitted record is detected', () => {
    const [first = BODY, second = BODY, third = BODY] = sealed(BODY, BODY, BODY);
    expect(open([first, first])).toEqual(['010203', null]);
    expect(open([second, first])).toEqual([null, null]);
    expect(open([first, third])).toEqual(['010203', null]);
  });

  test('a truncated record is detected at every length', () => {
    const [record = BODY] = sealed(BODY);
    for (let length = 5; length < record.length; length += 1) {
      expect(open([record.subarray(0, length)])).toEqual([null]);
    }
  });

  test('an appended byte, which shifts the boundary between body and tag, is detected', () => {
    const [record = BODY] = sealed(BODY);
    expect(open([Buffer.concat([record, Uint8Array.of(0)])])).toEqual([null]);
  });

  test('a record fails verification with the key of the other direction', () => {
    expect(open(sealed(BODY), new Uint8Array(32).fill(0x4c))).toEqual([null]);
  });

  test('after one invalid record, no record is accepted', () => {
    const opener = new Opener(KEY);
    const [record = BODY] = sealed(BODY);
    expect(opener.open(17, record.subarray(5))).toBe(null);
    expect(opener.open(...opened(record))).toBe(null);
  });
});

describe('an authenticated part of a large message', () => {
  const body = new Uint8Array(100).map((_, at) => at);

  test('has the same bytes from `sealApart` as from `seal`', () => {
    for (const key of [KEY, null]) {
      const [whole, apart] = [new Sealer(key), new Sealer(key)];
      for (const type of [19, 20]) {
        expect(hex(Buffer.concat(apart.sealApart(type, body)))).toBe(hex(whole.seal(type, body)));
      }
    }
  });

  test('passes verification, but not with a flipped bit in any byte', () => {
    const record = new Sealer(KEY).seal(19, body).subarray(5);
    const read = new Opener(KEY).open(19, record);
    expect(read && hex(read)).toBe(hex(body));
    for (let at = 0; at < record.length; at += 1) {
      const flipped = Uint8Array.from(record, (byte, place) => (place === at ? byte ^ 1 : byte));
      expect(new Opener(KEY).open(19, flipped)).toBe(null);
    }
  });
});

describe('rotating the record key', () => {
  test('restarts the sequence number on both sides', () => {
    const sealer = new Sealer(KEY);
    const opener = new Opener(KEY);
    opener.open(...opened(sealer.seal(16, BODY)));
    expect(sealer.sealed).toBe(1);
    expect(hex(opener.open(...opened(sealer.seal(18, new Uint8Array(0)))))).toBe('');
    sealer.ratchet();
    opener.ratchet();
    expect(sealer.sealed).toBe(0);
    expect(hex(opener.open(...opened(sealer.seal(16, BODY))))).toBe('010203');
  });

  test('makes records from the old key fail verification', () => {
    const opener = new Opener(KEY);
    opener.ratchet();
    expect(opener.open(...opened(sealed(BODY)[0] ?? BODY))).toBe(null);
  });
});

describe('when a sender has no key', () => {
  test('its records carry no authentication tag', () => {
    const record = new Sealer(null).seal(16, BODY);
    expect(hex(record)).toBe('0000000310010203');
    expect(open([record], null)).toEqual(['010203']);
  });

  test('a reader with a key refuses its records', () => {
    expect(open([new Sealer(null).seal(16, new Uint8Array(40))])).toEqual([null]);
  });
});

// Computed by a separate program, from the description of the format.
test('the record format matches a reference vector, bit for bit', () => {
  const sealer = new Sealer(KEY);
  expect(hex(sealer.seal(16, BODY))).toBe(
    '000000231001020334c5c4390917c2d9d0ba3280c0ceab02e4ab2e2114159028f1a31d6fa9f2343a',
  );
  expect(hex(sealer.seal(17, new Uint8Array(0)))).toBe(
    '00000020114e216060cd212a38302035cca3a094a97a56d238927f7140e1c83cd26bb719bd',
  );
  sealer.ratchet();
  expect(hex(sealer.seal(16, BODY))).toBe(
    '00000023100102035d6736c14ef0c8784b977c8f9f162068292a5d0426f21f718a0dc40ed346c2ce',
  );
});

test('after a damaged record the next one is refused, too', () => {
  const key = new Uint8Array(32);
  const [sealer, opener] = [new Sealer(key), new Opener(key)];
  const next = () => sealer.seal(17, Uint8Array.of(7)).subarray(5);
  expect(opener.open(17, next().fill(8, 0, 1))).toBeNull();
  expect(opener.open(17, next())).toBeNull();
});
