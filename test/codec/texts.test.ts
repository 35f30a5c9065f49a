import { expect, test } from 'vitest';
import { keyAt, textAt } from '../../src/codec/texts.ts';

/** Reads a string from the end of its buffer, after other bytes. */
function read(at: typeof textAt, text: string): string {
  const bytes = Buffer.from(`...${text}`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return at(bytes, view, 3, bytes.length - 3);
}

test.each([
  ['text', textAt],
  ['key', keyAt],
])(
  "the decoder's string cache does not mistake a cached %s for one that differs in one byte or in length",
  (_, at) => {
    const texts = Array.from({ length: 32 }, (_, length) => 'a'.repeat(length)).flatMap((text) =>
      [...text].flatMap((_, place) => [text, `${text.slice(0, place)}b${text.slice(place + 1)}`]),
    );
    const all = [...texts, '', '\0', '\0\0', 'é', 'Ã©', 'é', '', '😀', '😁'];
    expect(all.map((text) => read(at, text))).toEqual(all);
  },
);

test('strings with the same suffix are distinguished, even when they outnumber the cache slots', () => {
  const texts = Array.from({ length: 3_000 }, (_, number) => `${1_000 + number}-end`);
  expect(texts.map((text) => read(textAt, text))).toEqual(texts);
});

test('`__proto__` is refused as a key each time, even after it was read as a string', () => {
  expect(read(textAt, '__proto__')).toBe('__proto__');
  expect(() => read(keyAt, '__proto__')).toThrow('the key __proto__ is not allowed');
  expect(() => read(keyAt, '__proto__')).toThrow('the key __proto__ is not allowed');
});
