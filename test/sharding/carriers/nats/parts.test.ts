import { expect, test } from 'vitest';
import { ExpiringMap } from '../../../../src/sharding/carriers/nats/expiring-map.ts';
import { Parts, partsOf } from '../../../../src/sharding/carriers/nats/parts.ts';
import { TestClock } from '../../../../src/testing/clock/clock.ts';

const PART = 5;

test('a large message is split into parts within the size limit, and is reassembled from them', () => {
  const whole = Buffer.from('0123456789');
  const sent = [...partsOf(whole, PART, 13)];
  expect(sent.map((part) => [part.length, part[0]])).toEqual([
    [13, 5],
    [13, 5],
    [11, 5],
  ]);
  const parts = new Parts(new TestClock());
  const wholes: string[] = [];
  for (const part of sent)
    parts.add('a', part, (bytes) => wholes.push(Buffer.from(bytes).toString()));
  expect([wholes, parts.size]).toEqual([['0123456789'], 0]);
});

test('a message with a missing part, or with parts out of order, is dropped', () => {
  const [first, second, third] = partsOf(Buffer.from('0123456789'), PART, 13);
  if (!first || !second || !third) throw new Error('there are three parts');
  const parts = new Parts(new TestClock());
  const wholes: string[] = [];
  const add = (part: Uint8Array) =>
    parts.add('a', part, (bytes) => wholes.push(Buffer.from(bytes).toString()));
  for (const part of [first, third, second, first, first, second, second, third]) add(part);
  expect([wholes, parts.size]).toEqual([[], 0]);
  for (const part of [first, second, third]) add(part);
  expect(wholes).toEqual(['0123456789']);
});

test('parts of a message that was not announced are ignored when `add` gets no callback', () => {
  const parts = new Parts(new TestClock());
  for (const part of partsOf(Buffer.from('0123456789'), PART, 13)) parts.add('a', part, null);
  expect(parts.size).toBe(0);
});

test('at most 16 messages of the largest size are reassembled at a time, and each expires 10 s after its latest part', () => {
  const clock = new TestClock();
  const parts = new Parts(clock);
  const expectOne = (name: number, bytes = 4_259_840) => parts.expect(`${name}`, bytes, () => {});
  expect(expectOne(0, 4_259_841)).toBe(false);
  expect(Array.from({ length: 17 }, (_, name) => expectOne(name))).toEqual([
    ...Array(16).fill(true),
    false,
  ]);
  clock.advance(9_999);
  expect(parts.size).toBe(16);
  const [part] = partsOf(Buffer.alloc(4_259_840), PART, 1_000);
  if (part) parts.add('3', part, null);
  clock.advance(1);
  expect(parts.size).toBe(1);
  clock.advance(9_999);
  expect(parts.size).toBe(0);
  parts.stop();
  expect(clock.pending).toBe(0);
});

test('`stop` calls the abandon callback only for messages that are still incomplete', () => {
  const parts = new Parts(new TestClock());
  const abandoned: string[] = [];
  for (const name of ['whole', 'part', 'dropped']) {
    parts.expect(
      name,
      3,
      () => {},
      () => void abandoned.push(name),
    );
  }
  for (const part of partsOf(Buffer.from('abc'), PART, 13)) parts.add('whole', part, null);
  parts.drop('dropped');
  parts.stop();
  expect(abandoned).toEqual(['part']);
});

test('at most 10,000 messages are reassembled at a time, however small they claim to be', () => {
  const parts = new Parts(new TestClock());
  const taken = Array.from({ length: 10_001 }, (_, name) => parts.expect(`${name}`, 0, () => {}));
  expect([taken.indexOf(false), parts.size]).toEqual([10_000, 10_000]);
});

test('a value in an expiring map is replaced by a later one with the same key', () => {
  const kept = new ExpiringMap<string>(new TestClock(), 10, 1_000);
  expect([kept.put('a', 8, 'first'), kept.put('a', 9, 'second'), kept.put('b', 2, 'b')]).toEqual([
    ...[true, true, false],
  ]);
  expect([kept.take('a'), kept.take('a'), kept.put('b', 10, 'b')]).toEqual([
    ...['second', undefined, true],
  ]);
});
