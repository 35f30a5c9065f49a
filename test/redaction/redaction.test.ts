import { expect, test } from 'vitest';
import {
  hidden,
  isErrorName,
  isSecretName,
  redactedError,
  shown,
} from '../../src/redaction/redaction.ts';

test('common names of secrets are recognized, however they are written', () => {
  const secret = ['password', 'apiKey', 'API_KEY', 'x-access-token', 'cardNumber', 'eMail', 'pin'];
  expect(secret.filter(isSecretName)).toEqual(secret);
  const open = ['state', 'total', 'passed', 'opinion', 'key', 'session', 'author', 'shipping'];
  expect(open.filter(isSecretName)).toEqual([]);
});

test('`shown` converts a value to plain data, and hides its secret fields', () => {
  class Ref {
    readonly id = 'stock@10.0.0.2:4369/1';
  }
  const context = {
    ...{ token: 'abc', empty: { token: null }, total: 5n, rate: Number.NaN, ref: new Ref() },
    ...{ at: new Date(0), items: new Map([['a', new Set([1])]]), bytes: new Uint8Array(3) },
    ...{ run: () => 1, error: new RangeError('far'), list: [{ password: 'x', name: 'y' }] },
  };
  expect(shown(context, isSecretName)).toEqual({
    ...{ token: '[hidden]', empty: { token: null }, total: '5', rate: 'NaN' },
    ...{ ref: 'stock@10.0.0.2:4369/1', at: '1970-01-01T00:00:00.000Z', items: { a: [1] } },
    ...{ bytes: '3 bytes', error: 'RangeError: far', list: [{ password: '[hidden]', name: 'y' }] },
  });
});

test('the password of a URL is hidden in any string, such as a copied error message', () => {
  const event = { why: 'POST http://shop:hunter2@bank.example/pay?n=1 failed' };
  const redacted = { why: 'POST http://shop:[hidden]@bank.example/pay?n=1 failed' };
  expect([shown(event, isSecretName), hidden(event, isSecretName)]).toEqual([redacted, redacted]);
});

test('long, deep and circular values are truncated', () => {
  const circle: Record<string, unknown> = { text: 'x'.repeat(5_000) };
  circle.self = circle;
  circle.list = Array.from({ length: 150 }, (_, at) => at);
  const copy = Object(shown(circle, isSecretName));
  expect(copy.text).toHaveLength(1_003);
  expect(copy.list.slice(-2)).toEqual([99, '50 more']);
  expect(JSON.stringify(copy)).toContain('"self":"3 fields"');
  const wide = Array.from({ length: 100 }, () => Array.from({ length: 100 }, () => ['deep']));
  expect(JSON.stringify(shown(wide, isSecretName)).length).toBeLessThan(50_000);
});

const dictionary = (fields: object) => Object.assign(Object.create(null), fields);

test('`hidden` redacts secrets in prototype-less objects and in the keys of maps, and stops at a cycle', () => {
  const error = new Error('failed');
  error.cause = error;
  const value = { user: dictionary({ pin: 1 }), seats: new Map([[{ email: 'a' }, 2]]), error };
  expect(hidden(value, isSecretName)).toEqual({
    user: { pin: '[hidden]' },
    seats: new Map([[{ email: '[hidden]' }, 2]]),
    error: { name: 'Error', message: 'failed', cause: '[hidden]' },
  });
});

test.each([
  ['a set', { tokens: new Set(['s3cr3t']) }],
  ['a dictionary', dictionary({ token: 's3cr3t' })],
  ['an error', { failure: Object.assign(new Error(), { token: 's3cr3t' }) }],
  ['40 arrays', JSON.parse(`${'['.repeat(40)}{"token":"s3cr3t"}${']'.repeat(40)}`)],
])('`redactedError` hides a quoted secret that the event contains inside %s', (_, event) => {
  expect(redactedError('got s3cr3t', event, isSecretName)).toBe('got [hidden]');
});

test('the names of fields that hold an error message are recognized', () => {
  const names = ['halted', 'error', 'lastError', 'errorMessage', 'errorText', 'errorCount', 'note'];
  expect(names.filter((name) => !isErrorName(name))).toEqual(['errorCount', 'note']);
});
