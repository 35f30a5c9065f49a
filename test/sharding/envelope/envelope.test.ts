import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  InvalidEnvelopeError,
  InvalidShardingOptionError,
  PayloadTooLargeError,
  ReservedHeaderError,
} from '../../../src/errors/sharding.ts';
import {
  Envelope,
  type EnvelopeInit,
  withHeader,
  withTtl,
} from '../../../src/sharding/envelope/envelope.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { detachedBytes } from '../detached.ts';

const BASE = { shard: 3, type: 'GetUser', data: 'x' };
const NOW = 1_767_225_600_000;

function made(init: Partial<EnvelopeInit>, clock = new TestClock({ startWallMs: NOW })) {
  return new Envelope({ ...BASE, ...init }, clock);
}

describe('an envelope', () => {
  test.each([
    ['without a TTL', { createdAtMs: NOW }],
    ['with neither', {}],
    ['with a TTL that does not run yet', { ttlMs: 50 }],
  ])('%s never expires, and reports a remaining TTL of 0', (_name, init) => {
    const clock = new TestClock({ startWallMs: NOW });
    const envelope = made(init, clock);
    clock.advance(1_000_000);
    expect([envelope.expired(), envelope.ttl()]).toEqual([false, 0]);
  });

  test('counts its TTL down, and expires only after the last millisecond', () => {
    const clock = new TestClock({ startWallMs: NOW });
    const envelope = made({ ttlMs: 50, createdAtMs: NOW - 10 }, clock);
    expect([envelope.expired(), envelope.ttl()]).toEqual([false, 40]);
    clock.advance(40);
    expect([envelope.expired(), envelope.ttl()]).toEqual([false, 0]);
    clock.advance(1);
    expect([envelope.expired(), envelope.ttl()]).toEqual([true, 0]);
  });

  test('is expired from the start when it is older than its TTL', () => {
    const envelope = made({ ttlMs: 50, createdAtMs: NOW - 51 });
    expect([envelope.expired(), envelope.ttl()]).toEqual([true, 0]);
  });

  test('does not age when the wall clock jumps', () => {
    const clock = new TestClock({ startWallMs: NOW });
    const envelope = made({ ttlMs: 50 }, clock).stamped(clock);
    clock.jumpWall(3_600_000);
    expect([envelope.expired(), envelope.ttl()]).toEqual([false, 50]);
  });

  test('is stamped with a creation time only once', () => {
    const clock = new TestClock({ startWallMs: NOW });
    const envelope = made({ ttlMs: 50, headers: { a: 'b' } }, clock);
    clock.advance(20);
    const stamped = envelope.stamped(clock);
    expect(stamped).toMatchObject({ ...BASE, data: Uint8Array.of(120), ttlMs: 50 });
    expect([stamped.createdAtMs, stamped.ttl(), stamped.getHeader('a')]).toEqual([
      NOW + 20,
      50,
      'b',
    ]);
    clock.advance(10);
    expect(stamped.stamped(clock)).toBe(stamped);
    expect(made({}, clock).stamped(clock).createdAtMs).toBe(0);
  });

  test('returns only the headers that were set, case-sensitively', () => {
    const envelope = made({ headers: { 'trace-id': 'abc' } });
    expect([envelope.getHeader('trace-id'), envelope.getHeader('Trace-Id')]).toEqual([
      'abc',
      undefined,
    ]);
    expect(made({}).getHeader('trace-id')).toBe(undefined);
    expect(envelope.getHeader('constructor')).toBe(undefined);
    expect(envelope.getHeader('__proto__')).toBe(undefined);
  });

  test('copies the headers that it is given', () => {
    const headers: Record<string, string> = { a: '1' };
    const envelope = made({ headers });
    headers.a = '2';
    expect(envelope.getHeader('a')).toBe('1');
  });
});

describe('`Envelope.validate`', () => {
  test.each([
    ['no headers', {}],
    ['ordinary headers', { headers: { 'trace-id': 'a', 'X-Request': '', clstr: 'x' } }],
    ['the key header', { headers: { 'x-clstr-key': 'user-123' } }],
    ['64 headers', { headers: numbered(64) }],
    ['8 KiB of headers', { headers: { h: 'x'.repeat(8_191) } }],
    ['4 MiB of data', { data: new Uint8Array(4_194_304) }],
    ['the highest shard', { shard: 4_294_967_294 }],
  ])('accepts an envelope with %s', (_name, init) => {
    expect(() => made(init).validate()).not.toThrow();
  });

  test.each([
    'x-clstr-',
    'x-clstr-trace',
    'X-Clstr-Key',
    'X-CLSTR-KEY',
    'x-clstr-key2',
    'x-cLSTR-a',
  ])('refuses the reserved header %s', (header) => {
    const validate = () => made({ headers: { ok: '1', [header]: 'x' } }).validate();
    expect(validate).toThrow(ReservedHeaderError);
    expect(validate).toThrow(expect.objectContaining({ header, code: 'RESERVED_HEADER' }));
  });

  test('refuses each reserved name in any mix of upper and lower case', async () => {
    const cased = fc
      .array(fc.boolean(), { minLength: 8, maxLength: 8 })
      .map((upper) =>
        [...'x-clstr-'].map((letter, at) => (upper[at] ? letter.toUpperCase() : letter)).join(''),
      );
    await fc.assert(
      fc.property(cased, fc.string(), (prefix, rest) => {
        fc.pre(`${prefix}${rest}` !== 'x-clstr-key');
        expect(() => made({ headers: { [prefix + rest]: '' } }).validate()).toThrow(
          ReservedHeaderError,
        );
      }),
    );
  });

  test.each([
    ['65 headers', { headers: numbered(65) }, 'there are 65 headers, and the limit is 64'],
    [
      'more than 8 KiB of headers',
      { headers: { h: 'ž'.repeat(4_096) } },
      'the headers have 8193 bytes, and the limit is 8192',
    ],
    [
      'half a pair in a header',
      { headers: { a: '\ud800' } },
      'the header "a" must be a well-formed string',
    ],
    [
      'a header without a name',
      { headers: { '': 'x' } },
      'a header name must be a well-formed, non-empty string',
    ],
    ['no type', { type: '' }, 'the type must be a well-formed, non-empty string'],
    ['a long type', { type: 'x'.repeat(256) }, 'the type has 256 bytes, and the limit is 255'],
    ['half a shard', { shard: 0.5 }, 'the shard must be a non-negative integer, got 0.5'],
    ['a shard below 0', { shard: -1 }, 'the shard must be a non-negative integer, got -1'],
    ['a TTL below 0', { ttlMs: -1 }, 'the TTL must be 0 ms or more, got -1'],
    [
      'data that another thread was given',
      { data: detachedBytes() },
      'the data was transferred to another thread',
    ],
    ['no date', { createdAtMs: Number.NaN }, 'the creation time must be 0 or more, got NaN'],
  ])('refuses an envelope with %s, and gives the reason', (_name, init, reason) => {
    const validate = () => made(init).validate();
    expect(validate).toThrow(InvalidEnvelopeError);
    expect(validate).toThrow(expect.objectContaining({ reason, delivered: 'no' }));
  });

  test('refuses more than 4 MiB of data', () => {
    const validate = () => made({ data: new Uint8Array(4_194_305) }).validate();
    expect(validate).toThrow(PayloadTooLargeError);
    expect(validate).toThrow(
      expect.objectContaining({ of: 'request', bytes: 4_194_305, maxBytes: 4_194_304 }),
    );
  });
});

describe('envelope options:', () => {
  test('`withHeader` sets one header and keeps the others', () => {
    const init = withHeader('b', '2')(withHeader('b', '1')({ ...BASE, headers: { a: '1' } }));
    expect(init.headers).toEqual({ a: '1', b: '2' });
  });

  test('`withTtl` rounds up to whole milliseconds, and refuses a negative or infinite TTL', () => {
    expect(withTtl(5_000)(BASE).ttlMs).toBe(5_000);
    expect(withTtl(0.2)(BASE).ttlMs).toBe(1);
    expect(withTtl(0)(BASE).ttlMs).toBe(0);
    expect(() => withTtl(-1)).toThrow(InvalidShardingOptionError);
    expect(() => withTtl(Number.POSITIVE_INFINITY)).toThrow(InvalidShardingOptionError);
  });
});

function numbered(count: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, index) => [`h${index}`, '']));
}
