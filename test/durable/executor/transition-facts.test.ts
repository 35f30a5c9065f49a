import { expect, test } from 'vitest';
import { hiddenFacts, openFacts } from '../../../src/durable/executor/transition-facts.ts';
import { isSecretName } from '../../../src/inventory/redaction.ts';

const error = new Error('no token=abc for ann@example.com');
// The function makes a feed copy the event, as a history always does.
const event = { type: 'failed', error, lastError: 'bad pin: 1234', note: 'otp=77', run: () => {} };
const textOf = ({ bytes }: { readonly bytes: Uint8Array }) => Buffer.from(bytes).toString();

test('a history stores no secret from the strings of an error, and other strings intact', () => {
  const stored = textOf(hiddenFacts(event, [], isSecretName));
  expect(stored).toContain('no token=[hidden] for [hidden]');
  expect(stored).toContain('bad pin: [hidden]');
  expect(stored).toContain('otp=77');
});

test('a feed gets the strings of an error intact', () => {
  const stored = textOf(openFacts(event, []));
  expect(stored).toContain('no token=abc for ann@example.com');
  expect(stored).toContain('bad pin: 1234');
});
