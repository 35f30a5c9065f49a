import { expect, test } from 'vitest';
import { isWellFormed, toWellFormed } from '../../src/support/well-formed.ts';

test.each([
  ['a😀b', true, 'a😀b'],
  ['a\uD83D', false, 'a\uFFFD'],
  ['\uDE00\uD83D', false, '\uFFFD\uFFFD'],
  ['\uD83D😀\uDE00', false, '\uFFFD😀\uFFFD'],
])('only the lone surrogates of %j are found and replaced', (text, isWhole, replaced) => {
  expect([isWellFormed(text), toWellFormed(text)]).toEqual([isWhole, replaced]);
});
