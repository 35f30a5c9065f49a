/** `maxDeferred`: deferred events that wait in the store, in entities of simulated nodes. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';

test('`defineKind` refuses a wrong limit, and a type that is too long for a queue', () => {
  const type = 'x'.repeat(250);
  const machine = createMachine({ meta: { defer: [type] }, on: { [type]: { actions: () => {} } } });
  expect(() => defineKind({ name: 'desks', machine, maxDeferred: 0 })).toThrow(
    'maxDeferred must be a positive integer, got 0',
  );
  expect(() => defineKind({ name: 'desks', machine, maxDeferred: 500 })).toThrow(
    /with maxDeferred, the name of the queue .* must have at most 255 bytes/,
  );
});
