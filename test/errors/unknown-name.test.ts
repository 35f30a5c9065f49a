import { expect, test } from 'vitest';
import { adviceFor, unknownName } from '../../src/errors/unknown-name.ts';

const KNOWN = ['timeoutMs', 'signal', 'on'];

test('`unknownName` reports only the first unknown option, and returns null if all are known', () => {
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
])(
  'the advice for an unknown option suggests a similar name, or lists all names (%s: %s)',
  (_, name, advice) => {
    expect(adviceFor(name, KNOWN)).toBe(advice);
  },
);
