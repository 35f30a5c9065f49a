import { expect, test } from 'vitest';
import { failureText } from '../../../src/cli/terminal/failures.ts';
import { EntityError } from '../../../src/errors/durable.ts';

test('the `show` command that an error suggests for a halted entity quotes the key as a single shell word', () => {
  const error = new EntityError("orders/it's; echo", 'halted', 'no');
  expect(failureText(error, false)).toContain("chartmesh show 'orders/it'\\''s; echo'\n");
});

test('the message for a timeout without a cause suggests `doctor` or a longer `--timeout`', () => {
  expect(failureText(new EntityError('orders/o-1', 'timeout', 'maybe'), false)).toContain(
    '\nRun `chartmesh doctor`, or raise --timeout.',
  );
});

test.each([
  [
    'the node does not know this request: its release may be older',
    'Upgrade the nodes that serve this kind',
  ],
  ['the store is away', 'Start a node that calls entities()'],
])(
  'the error `not_served` with the cause "%s" gets a remedy that fits that cause',
  (text, remedy) => {
    const error = new EntityError('orders/o-1', 'not_served', 'no', { cause: new Error(text) });
    expect(failureText(error, false)).toContain(remedy);
  },
);
