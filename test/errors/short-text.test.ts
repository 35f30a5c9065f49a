import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isError, shortened, textOf, thrownText } from '../../src/errors/short-text.ts';

test('a string is truncated at its limit, and a split surrogate pair is replaced', () => {
  expect(shortened('a short one')).toBe('a short one');
  expect(shortened('12345', 4)).toBe('1234...');
  expect(shortened('123😀', 4)).toBe('123\ufffd...');
  expect(shortened('x'.repeat(5_000))).toHaveLength(1_003);
});

test('any thrown value can be described as a string', () => {
  expect([textOf(new TypeError('no')), thrownText(new TypeError('no'))]).toEqual([
    'TypeError: no',
    'no',
  ]);
  expect([textOf(null), thrownText('a text')]).toEqual(['null', 'a text']);
  const silent = Object.create(null);
  expect([textOf(silent), thrownText(silent)]).toEqual(
    Array(2).fill('a value without a message was thrown'),
  );
});

test('`isError` recognizes an error from another JavaScript realm', () => {
  const foreign = runInNewContext('new RangeError("far")');
  expect([foreign instanceof Error, isError(foreign), thrownText(foreign)]).toEqual([
    ...[false, true, 'far'],
  ]);
});

test.each([
  [{ status: 402, config: { data: 'card=4242' } }, 'an object with the status 402'],
  [{ message: 'declined', card: '4242' }, 'declined'],
  [{ card: '4242' }, 'an object without a message'],
])('the thrown object %j is described without its other fields', (thrown, text) => {
  expect([textOf(thrown), thrownText(thrown)]).toEqual([text, text]);
});
