// Reads lists of 1 MiB that no writer would produce, and reports how each has ended.
import { parentPort } from 'node:worker_threads';
import { Reader, readData } from '../../../dist/parts.js';

const BYTES = 1_048_000;
const REFUSED = 'too many objects';
const letters = (n, count) =>
  Array.from({ length: count }, (_, at) => 0x61 + (Math.floor(n / 26 ** at) % 26));

/** The name of a list, the bytes of its nth item, and the fault that the reader must report. */
const LISTS = [
  ['empty objects', () => [0x80], REFUSED],
  ['empty arrays', () => [0x90], REFUSED],
  ['empty byte strings', () => [0xc4, 0], REFUSED],
  ['empty maps', () => [0xc7, 0, 1], REFUSED],
  ['empty sets', () => [0xc7, 0, 2], REFUSED],
  ['invalid dates', () => [0xd4, 6, 0], REFUSED],
  ['errors', () => [0xc7, 4, 3, 0xa0, 0xa0, 0xc0, 0xc0], REFUSED],
  ['objects with an integer key', () => [0x81, 0xa2, 0x39, 0x39, 0], REFUSED],
  ['objects with different keys', (n) => [0x81, 0xa4, ...letters(n, 4), 0], null],
  [
    'objects with different integer keys',
    (n) => [0x81, 0xa3, ...Buffer.from(`${100 + (n % 900)}`), 0],
    null,
  ],
  ['short strings', (n) => [0xa2, ...letters(n, 2)], null],
  ['small numbers', () => [1], null],
];

function message(item) {
  const { length } = item(0);
  const count = Math.floor(BYTES / length);
  const bytes = Buffer.alloc(7 + count * length);
  bytes.set([0x01, 0x01, 0xdd]);
  bytes.writeUInt32BE(count, 3);
  for (let n = 0; n < count; n += 1) bytes.set(item(n), 7 + n * length);
  return bytes;
}

const reader = new Reader({ toParts: () => null, fromParts: () => undefined }, () => 0);
const outcomes = LISTS.map(([name, item, expected]) => {
  const bytes = message(item);
  const startedAt = performance.now();
  const fault = readData(bytes, reader, { isClosed: false, sent() {} });
  return { name, isRight: fault === expected, ms: Math.round(performance.now() - startedAt) };
});
parentPort.postMessage(outcomes);
