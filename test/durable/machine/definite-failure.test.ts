import { expect, test } from 'vitest';
import { NotStorableError, StoreError } from '../../../src/durable/index.ts';
import { EntityError, isDefiniteFailure, StepError } from '../../../src/machine.ts';

test.each([
  ['a refusal', Object.assign(new Error('declined'), { retryable: false }), true],
  ['a refused event', new EntityError('a/b', 'no_transition', 'no'), true],
  ['a finished receiver', new EntityError('a/b', 'finished', 'no'), true],
  ['the error of the last retry', new Error('socket hang up'), false],
  ['a timeout', new StepError('key', 1, 'timeout'), false],
  ['an interrupted attempt', new StepError('key', 10, 'interrupted'), false],
  ['an event that may have run', new EntityError('a/b', 'timeout', 'maybe'), false],
  ['a statement without a reply', new StoreError('memory', 'closed', 'unknown'), false],
  ['a receiver that is away', new EntityError('a/b', 'not_served', 'no'), false],
  ['progress that cannot be stored', new NotStorableError('the value', 'is a function'), false],
  ['a thrown undefined', undefined, false],
])(
  '`isDefiniteFailure` is true only for a permanent refusal that had no effect (case: %s)',
  (_, error, isDefinite) => {
    expect(isDefiniteFailure({ event: { error } })).toBe(isDefinite);
  },
);
