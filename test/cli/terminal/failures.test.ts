import { expect, test } from 'vitest';
import { failureText } from '../../../src/cli/terminal/failures.ts';
import { EntityError } from '../../../src/errors/durable.ts';

test('the command for a halted entity has its key as a single shell word', () => {
  const error = new EntityError("orders/it's; echo", 'halted', 'no');
  expect(failureText(error, false)).toContain("chartmesh show 'orders/it'\\''s; echo'\n");
});

test('a timeout without a cause does not refer to a cause', () => {
  expect(failureText(new EntityError('orders/o-1', 'timeout', 'maybe'), false)).toContain(
    '\nRun `chartmesh doctor`, or raise --timeout.',
  );
});

test.each([
  [
    'the node does not know this request: its release may be older',
    'Update the nodes of this kind',
  ],
  ['the store is away', 'Start a node that calls entities()'],
])('a kind that is not served because %s has its own remedy', (text, remedy) => {
  const error = new EntityError('orders/o-1', 'not_served', 'no', { cause: new Error(text) });
  expect(failureText(error, false)).toContain(remedy);
});
