import { expect, test } from 'vitest';
import * as texts from '../../src/errors/matched-texts.ts';

test('the texts that code searches for keep the wording of earlier releases', () => {
  expect({ ...texts }).toEqual({
    SUPERSEDED: 'the failed job is superseded',
    OLDER_RELEASE: 'its release may be older',
    UNREADABLE_RECORD: 'The stored entity cannot be restored',
    INCOMPATIBLE_MACHINE: 'does not fit the machine',
    FAILED_MIGRATION: 'the migration from version',
    REMOVED: 'was removed before it answered',
    WRONG_PEER: 'answers there',
    UNNAMED_SPAWN: 'spawns logic that is not in setup',
    STILL_HALTED: 'The entity stays halted, because the outcome of ',
    ORIGINAL_HALT: ' It had halted with: ',
  });
});
