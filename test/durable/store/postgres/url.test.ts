import { expect, test } from 'vitest';
import { postgresStore } from '../../../../src/durable/index.ts';

const URL = 'postgres://ann:secret@127.0.0.1/shop';

test('the same connection string and schema give the same store', () => {
  expect(postgresStore(URL)).toBe(postgresStore(URL));
  expect(postgresStore(URL, { schema: 'a' })).not.toBe(postgresStore(URL));
  expect(postgresStore(`${URL}?schema=a`)).toBe(postgresStore(`${URL}?schema=a`, { schema: 'a' }));
});

test.each(['', 'shop.db', 'mysql://ann:secret@127.0.0.1/shop', 'postgres://ann:secret#1@db/shop'])(
  'the string %j is refused without repeating it',
  (text) => {
    expect(() => postgresStore(text)).toThrow('the connection string is not a URL');
    expect(() => postgresStore(text)).not.toThrow('secret');
  },
);
