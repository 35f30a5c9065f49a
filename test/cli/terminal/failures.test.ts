import { expect, test } from 'vitest';
import { failureText, NoEffectError } from '../../../src/cli/terminal/failures.ts';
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

test.each([false, true])('the message of a failure hides secrets (JSON: %s)', (isJson) => {
  const cause = new Error('no login with password=tulip');
  const quoting = new NoEffectError(`users/ann@example.com: ${cause.message}`, '', cause.message);
  expect(failureText(cause, isJson)).toContain('Error: no login with password=[hidden]');
  expect(failureText(quoting, isJson)).toContain(
    'ann@example.com: no login with password=[hidden]',
  );
});

test('the message of an `EntityError` escapes the control characters of its key', () => {
  const error = new EntityError('orders/a\nb\u202e', 'timeout', 'no');
  expect(error.message).toContain('The event for orders/a\\nb\\u202e failed');
  expect(error.entity).toBe('orders/a\nb\u202e');
});
