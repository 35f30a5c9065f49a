import { expect, test } from 'vitest';
import { eventHash } from '../../../src/durable/record/event-hash.ts';
import { RecordCodec } from '../../../src/durable/record/record-codec.ts';

const codec = new RecordCodec({ toParts: () => null, fromParts: () => undefined });
const printOf = (event: object) => eventHash(event, codec);

test('equal events have the same hash, whatever the order of their fields', () => {
  const event = { type: 'pay', order: { id: 7, tags: ['a', 'b'] } };
  expect(printOf({ order: { tags: ['a', 'b'], id: 7 }, type: 'pay' })).toBe(printOf(event));
  expect(printOf({ type: 'pay', order: { id: 7, tags: ['b', 'a'] } })).not.toBe(printOf(event));
  expect(printOf({ type: 'pay', order: { id: 8, tags: ['a', 'b'] } })).not.toBe(printOf(event));
});

test('the hash of an event does not change between releases, because it is stored', () => {
  expect(printOf({ type: 'pay', amount: 5 })).toBe('4a71a32f-d7757208');
});
