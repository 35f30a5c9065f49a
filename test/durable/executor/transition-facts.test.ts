import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  copiedFacts,
  hiddenFacts,
  openFacts,
} from '../../../src/durable/executor/transition-facts.ts';
import { HISTORY } from '../../../src/limits/transitions.ts';
import { hasNothingToHide, isSecretName } from '../../../src/redaction/redaction.ts';
import { allOrFew } from '../../support/cases.ts';

const name = fc.constantFrom(
  ...['n', 'output', 'items', '7', 'url', 'method', 'headers', 'status', 'config', 'request'],
  ...['password', 'lastError', 'halted', '__proto__'],
);
const leaf = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.double(),
  fc.constantFrom(null, undefined, true, 'pg://ann:hunter2@db', 'token=hunter2', 'Bearer abcdefgh'),
  fc.constantFrom<unknown>(
    ...[1n, Symbol('s'), () => {}, new Date(0), new Error('token=hunter2'), [{ pin: 1 }]],
    ...[new Map([['pin', 1]]), 'x'.repeat(HISTORY.maxEntryBytes), { [Symbol('hidden')]: 1 }],
    { status: 500, headers: {}, config: { method: 'post', url: '/', data: 'hunter2' } },
  ),
);
const { fields } = fc.letrec((tie) => ({
  fields: fc.dictionary(name, fc.oneof({ maxDepth: 3 }, leaf, leaf, tie('fields')), { maxKeys: 3 }),
}));

test('the history stores the same bytes for an event whether or not it takes the fast path that skips redaction', async () => {
  const numRuns = allOrFew(20_000, 2_000);
  let skipped = 0;
  const isSame = fc.property(fields, (given) => {
    const event = { type: 'pay', ...given };
    if (hasNothingToHide(event, isSecretName)) skipped += 1;
    const direct = hiddenFacts(event, [], isSecretName);
    const copied = copiedFacts(event, [], isSecretName, HISTORY.maxEntryBytes);
    return Buffer.compare(direct.bytes, copied.bytes) === 0 && direct.omitted === copied.omitted;
  });
  await fc.assert(isSame, { seed: 1, numRuns });
  expect(skipped / numRuns).toSatisfy((share) => share > 0.2 && share < 0.8);
});

const error = new Error('no token=abc for ann@example.com');
// Because the event contains a function, a feed has to copy it, as a history always does.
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
