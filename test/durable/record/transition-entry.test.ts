/** Stored bytes of transitions. Later releases have to read them, so these samples never change. */
import { expect, test } from 'vitest';
import { UnreadableRecordError } from '../../../src/durable/index.ts';
import { EnvelopeCodec } from '../../../src/durable/record/envelope.ts';
import { readEntry } from '../../../src/durable/record/transition-entry.ts';

const bytes = (base64: string) => Buffer.from(base64, 'base64');
const STEP = {
  key: 'o-17',
  seq: 7,
  at: new Date(1_798_313_000_000),
  by: 'ada',
  event: { type: 'pay' },
  version: 2,
  from: 'open',
  to: { paying: 'card' },
};

test('a row of a history is decoded', () => {
  const row = bytes(
    'mQEHy0J6KzzrxAAAo2FkYQKkb3BlboGmcGF5aW5npGNhcmTEQZOBpHR5cGWjcGF5kYKkdHlwZaRzb2xkomF0xwz/AExLQAAAAAAAAAAAt3RoZSBmaWVsZHMgb2YgdGhlIGV2ZW50wA==',
  );
  expect(readEntry('o-17', row)).toStrictEqual({
    ...STEP,
    emitted: [{ type: 'sold', at: new Date(5) }],
    omitted: 'the fields of the event',
  });
});

test('a decoded history row has the ids of the chart edges that it took, in a non-enumerable property', () => {
  const row = bytes(
    'mwEHy0J6KzzrxAAAo2FkYQKkb3BlboGmcGF5aW5npGNhcmTEDJKBpHR5cGWjcGF5kMDAks4SNFZ4Bw==',
  );
  const entry = readEntry('o-17', row, { notes: true });
  expect(entry).toStrictEqual({ ...STEP, emitted: [] });
  expect(entry.edgeIds).toEqual([0x12345678, 7]);
});

test('a row of a feed is decoded', () => {
  const row = bytes(
    'mQEHy0J6KzzrxAAAo2FkYQKkb3BlboGmcGF5aW5npGNhcmTEDJKBpHR5cGWjcGF5kMQggaRzaG93yQAAABQFqXNob3dzL3MtMaVzaG93c6NzLTE=',
  );
  expect(readEntry('o-17', row)).toStrictEqual({
    ...STEP,
    emitted: [],
    context: { show: { id: 'shows/s-1', kind: 'shows', key: 's-1' } },
  });
});

test('an envelope with its last transition is decoded', () => {
  const { lastTransition, record } = new EnvelopeCodec().read(
    bytes('mgICwMKkb3BlbgXAxAEBB8tCeis868QAAA=='),
  );
  expect([lastTransition, ...record]).toEqual([{ seq: 7, at: 1_798_313_000_000 }, 1]);
});

test.each(['', 'wA==', 'kQE=', 'kQI='])('`readEntry` refuses the invalid bytes %j', (base64) => {
  expect(() => readEntry('o-17', bytes(base64))).toThrow(UnreadableRecordError);
});
