import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ErrorRedactor } from '../../src/redaction/error-redactor.ts';
import { FailureSecrets } from '../../src/redaction/failure-secrets.ts';
import { withoutQuoted } from '../../src/redaction/quotations.ts';
import { redactedText } from '../../src/redaction/redacted-text.ts';
import { hidden, isSecretName, shown } from '../../src/redaction/redaction.ts';
import { secretsAtFailure } from '../../src/redaction/step-secrets.ts';
import { StringSearch } from '../../src/redaction/string-search.ts';

const RUNS = { seed: 1, numRuns: 2_000 };

const stringOf = (units: readonly string[], minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...units), minLength, maxLength, size: 'max' });

function startsOf(text: string, part: string): number[] {
  return [...Array(text.length).keys()].filter((at) => text.startsWith(part, at));
}

test('a search finds each occurrence of each string, also when it is used again', async () => {
  const strings = fc.array(stringOf(['a', 'b', '\0'], 1, 6), { maxLength: 12 });
  const texts = fc.array(stringOf(['a', 'b', '\0'], 0, 40), { maxLength: 3 });
  const property = fc.property(strings, texts, (all, each) => {
    const search = new StringSearch(all);
    for (const text of each) {
      const found: string[] = [];
      search.find(text, (start, end) => found.push(`${start} ${end}`) < 0);
      const expected = [...new Set(all)].flatMap((string) =>
        startsOf(text, string).map((at) => `${at} ${at + string.length}`),
      );
      expect(found.sort()).toEqual(expected.sort());
    }
  });
  await fc.assert(property, RUNS);
});

/**
 * The rule of release 1.1.0, which replaced one secret after another, the longest first. Returns the
 * visible characters, in which a hidden one is `#`.
 */
function maskedOneByOne(text: string, secrets: readonly string[]): string {
  let masked = text;
  const isInWord = (at: number) => /^\w\w$/.test(masked.charAt(at - 1) + masked.charAt(at));
  for (const secret of secrets.toSorted((a, b) => b.length - a.length)) {
    const { length } = secret;
    for (let at = 0; length >= 3 && at < text.length; at += 1) {
      if (!masked.startsWith(secret, at)) continue;
      if (length < 8 && (isInWord(at) || isInWord(at + length))) continue;
      masked = masked.slice(0, at) + '#'.repeat(length) + masked.slice(at + length);
    }
  }
  return masked;
}

test('a text shows nothing that is hidden when its secrets are replaced one by one', async () => {
  const units = ['a', 'a', 'b', ' '];
  const secrets = fc.array(stringOf(units, 1, 11), { minLength: 1, maxLength: 8 });
  const pieces = fc.array(fc.oneof(fc.nat(7), stringOf(units, 0, 3)), { maxLength: 10 });
  const property = fc.property(secrets, pieces, (all, parts) => {
    const text = parts.map((part) => (typeof part === 'string' ? part : all[part])).join('');
    const visible = withoutQuoted(text, all).split('[hidden]');
    expect(maskedOneByOne(text, all)).toMatch(new RegExp(`^${visible.join('.{3,}')}$`));
  });
  await fc.assert(property, RUNS);
});

test.each([
  ['abcdefghijkl!', ['abcdefgh', 'efghijkl'], '[hidden]!'],
  ['abcdefghabcdefgh', ['abcdefgh'], '[hidden][hidden]'],
  ['abcdefgh123 x123', ['abcdefgh', '123'], '[hidden][hidden] x123'],
  ['xa bcd', ['a bcd', 'bcd'], 'xa [hidden]'],
  ['[hidden] den', ['den', 'hidden'], '[hidden] [hidden]'],
])('%j with the secrets %j becomes %j', (text, secrets, expected) => {
  expect(withoutQuoted(text, secrets)).toBe(expected);
});

const ROWS = 25_000;
const names = Array.from({ length: ROWS }, (_, index) => `secret of ${index}.`);

test('an error that quotes 25,000 secrets, in its message and in a list, shows none', () => {
  const error = Object.assign(new Error(names.join()), { params: names });
  const params = Array(ROWS).fill('[hidden]');
  expect(hidden(error, isSecretName, names)).toEqual({
    name: 'Error',
    message: params.join(),
    params,
  });
});

test('an error that lists an excerpt for each of 25,000 secrets shows none', () => {
  const errors = names.map((name) => `"${name.slice(1)}"... is not valid`);
  const copy = hidden({ error: errors }, isSecretName, names);
  expect(copy).toEqual({ error: Array(ROWS).fill('"[hidden]"... is not valid') });
});

test.each(['eyJ-', 'token='])('a text that repeats %j 100,000 times stays as it is', (part) => {
  const text = `${part.repeat(100_000)}[hidden]`;
  expect(redactedText(text, isSecretName) === text).toBe(true);
});

test('a password that crosses the end of a shortened string is hidden', () => {
  const text = `${'x'.repeat(975)} pg://app:purple-walrus-marmalade@db`;
  const copy = shown([text, new Error(text), { lastError: text }], isSecretName);
  expect(JSON.stringify(copy)).not.toContain('purple');
});

test('the secrets of a failure are collected once for all its texts', () => {
  let searches = 0;
  const find = () => {
    searches += 1;
    return ['walrus'];
  };
  const { hide } = new FailureSecrets(find, isSecretName);
  expect(['a walrus', 'a walrus', 'no walrus'].map(hide)).toEqual([
    'a [hidden]',
    'a [hidden]',
    'no [hidden]',
  ]);
  expect(searches).toBe(1);
});

test('the copy of an error for a logger reuses the message that was redacted for the reply', () => {
  const names: string[] = [];
  const isSecret = (name: string) => names.push(name) < 0;
  const secrets = new FailureSecrets(['walrus'], isSecret);
  const error = new Error('bad row: a walrus');
  secrets.hide(error.message);
  secrets.hide('another text');
  const redactor = new ErrorRedactor(error, isSecret, secrets);
  expect(redactor.copy(error)).toMatchObject({ message: 'bad row: a [hidden]' });
  expect(names.filter((name) => name === 'row')).toEqual(['row']);
});

test('steps that fail together search only the data that is new, until 100 ms have passed', () => {
  let [now, reads] = [0, 0];
  const user = {
    get password() {
      reads += 1;
      return now === 0 ? 'walrus' : 'narwhal';
    },
  };
  let token = 'first';
  const root = { getSnapshot: () => ({ context: { user, token } }) };
  const find = () => secretsAtFailure(root, isSecretName, { now: () => now });
  expect(find()).toBe(find());
  token = 'second';
  expect([find(), reads]).toEqual([['walrus', 'first', 'second'], 1]);
  now = 100;
  expect(find()).toEqual(['narwhal', 'second']);
});
