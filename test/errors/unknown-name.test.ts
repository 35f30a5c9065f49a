import { expect, test } from 'vitest';
import { adviceFor, unknownName } from '../../src/errors/unknown-name.ts';

const KNOWN = ['timeoutMs', 'signal', 'on'];

test('only unknown names are reported, and only the first of them', () => {
  expect(unknownName(['signal', 'on'], KNOWN)).toBe(null);
  expect(unknownName(['on', 'timeout', 'x'], KNOWN)).toBe(
    'unknown option "timeout"; did you mean "timeoutMs"?',
  );
  expect(unknownName(['sgnal'], KNOWN, 'field')).toBe(
    'unknown field "sgnal"; did you mean "signal"?',
  );
});

test.each([
  ['another case', 'TIMEOUTMS', 'did you mean "timeoutMs"?'],
  ['a slip in a short name', 'om', 'did you mean "on"?'],
  ['another word', 'colour', 'known are timeoutMs, signal, on'],
])('%s: %s', (_, name, advice) => {
  expect(adviceFor(name, KNOWN)).toBe(advice);
});
