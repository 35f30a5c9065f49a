import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { ErrorRedactor } from '../../src/redaction/error-redactor.ts';

const copyOf = (error: unknown) => new ErrorRedactor(error).copy(error);
const withFields = (fields: object) => Object.assign(new Error('no'), fields);

class Sealed {
  readonly value = 's3cr3t';
  toJSON() {
    return '***';
  }
}

class QueryError extends Error {
  readonly params = ['ada', 's3cr3t'];
  toJSON() {
    return { table: 'users' };
  }
}

test.each([
  ['a field whose `toJSON` masks it', withFields({ key: new Sealed() })],
  [
    'a field whose `inspect` masks it',
    withFields({ key: { value: 's3cr3t', [inspect.custom]: () => '***' } }),
  ],
  [
    'a field whose `toJSON` throws',
    withFields({ key: { value: 's3cr3t', toJSON: () => JSON.parse('') } }),
  ],
  ['a field that its own `toJSON` omits', new QueryError('no')],
  ['the result of a function', withFields({ toJSON: () => ({ token: 's3cr3t' }) })],
  ['the fields of a function', withFields({ client: Object.assign(() => {}, { to: 's3cr3t' }) })],
  ['a body beside its request', withFields({ config: { headers: {} }, body: { pw: 's3cr3t' } })],
])('the logged copy of an error does not reveal %s', (_, error) => {
  const copy = copyOf(error);
  expect(copy).toMatchObject({ message: 'no' });
  expect(inspect(copy, { depth: 9 }) + JSON.stringify(copy)).not.toContain('s3cr3t');
});

test('the logged copy keeps the name of the class, a URL, and the code of a thrown response', () => {
  expect(copyOf(new QueryError('no'))).toMatchObject({ name: 'QueryError', table: 'users' });
  expect(copyOf(withFields({ url: new URL('https://ada:s3cr3t@bank.test/pay') }))).toMatchObject({
    url: 'https://ada:[hidden]@bank.test/pay',
  });
  const response = { status: 429, headers: {}, message: 'slow down', code: 'RATE' };
  expect(copyOf(response)).toEqual({ status: 429, message: 'slow down', code: 'RATE' });
});
