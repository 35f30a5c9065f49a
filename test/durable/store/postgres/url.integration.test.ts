import { expect, onTestFinished, test, vi } from 'vitest';
import { postgresStore } from '../../../../src/durable/index.ts';
import { parseUrl } from '../../../../src/durable/store/postgres/url.ts';

const URL = 'postgres://ann:secret@127.0.0.1/shop';

test('the same connection string and schema give the same store', () => {
  expect(postgresStore(URL)).toBe(postgresStore(URL));
  expect(postgresStore(URL, { schema: 'a' })).not.toBe(postgresStore(URL));
  expect(postgresStore(`${URL}?schema=a`)).toBe(postgresStore(`${URL}?schema=a`, { schema: 'a' }));
});

test.each(['', 'shop.db', 'mysql://ann:secret@127.0.0.1/shop', 'postgres://ann:secret#1@db/shop'])(
  'the invalid connection string %j is refused without quoting it',
  (text) => {
    expect(() => postgresStore(text)).toThrow('the connection string is not a URL');
    expect(() => postgresStore(text)).not.toThrow('secret');
  },
);

test.each([
  ['', undefined],
  ['connect_timeout=', undefined],
  ['connect_timeout=30', 30_000],
  ['connect_timeout=5&connect_timeout=7', 7_000],
  ['connect_timeout=0', 600_000],
  ['connect_timeout=-1', 600_000],
  ['connect_timeout=99999999999', 600_000],
])('with ?%s the connect timeout is %s', (query, connectTimeoutMs) => {
  expect(parseUrl(`${URL}?${query}`)).toMatchObject({ connectTimeoutMs, warnings: [] });
});

test('a connect_timeout that is not a number is ignored, with one warning', () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  postgresStore(`${URL}?connect_timeout=10s`);
  postgresStore(`${URL}?connect_timeout=10s`);
  expect(warned.mock.calls).toEqual([
    [expect.stringMatching(/number of seconds, not .10s.\.$/), { code: 'CHARTMESH_STORE_URL' }],
  ]);
});

test.each([
  'postgres://ann:secret@one:5432,two:5432/shop',
  'postgres://ann:secret@one,two/shop?target_session_attrs=read-write',
  'postgresql://[::1]:5432,[::2]:5432/shop',
])('the URL %s is refused because it has several hosts', (text) => {
  expect(() => postgresStore(text)).toThrow('the URL has several hosts');
  expect(() => postgresStore(text)).not.toThrow('secret');
});

test('a comma in a password or a parameter is not mistaken for a second host', () => {
  expect(parseUrl('postgres://ann:a,b@one/shop?options=a,b')?.label).toBe('postgres://one/shop');
  expect(() => postgresStore('postgres://ann:a,b/c@one/shop')).toThrow('is not a URL');
});

test('channel_binding=require warns that it is not enforced', () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  postgresStore(`${URL}?channel_binding=prefer`);
  postgresStore(`${URL}?channel_binding=require`);
  expect(warned.mock.calls).toEqual([
    [
      expect.stringContaining('channel_binding=require is not enforced'),
      { code: 'CHARTMESH_STORE_URL' },
    ],
  ]);
});
