/** The names of stores as they come from env files and shells. */
import { resolve } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { postgresStore, sqliteStore } from '../../../src/durable/index.ts';

const URL = 'postgres://ann:sesame@127.0.0.1/shop';

function warningsOf(create: () => unknown): unknown[] {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  create();
  create();
  return warned.mock.calls.map(([message]) => message);
}

test.each(['sqlite:shop.db', '"shop.db"', "'file:shop.db'", 'shop.db\r', ' shop.db'])(
  'sqliteStore(%j) warns once, and names its own file and that of the commands',
  (typed) => {
    const [own, other] = [typed, 'shop.db'].map((name) => JSON.stringify(resolve(name)));
    expect(warningsOf(() => sqliteStore(typed))).toEqual([
      expect.stringContaining(
        `opens ${own}, but commands such as \`chartmesh ls\` read the same value as ${other}.`,
      ),
    ]);
  },
);

test('sqliteStore warns that `sqlite::memory:` is a file', () => {
  expect(warningsOf(() => sqliteStore('sqlite::memory:'))).toEqual([
    expect.stringContaining('`chartmesh ls` refuse the same value'),
  ]);
});

test.each(['my shop.db', 'file:other.db', `"${URL}"`])(
  'sqliteStore(%j) prints nothing',
  (typed) => {
    expect(warningsOf(() => sqliteStore(typed))).toEqual([]);
  },
);

test.each([
  [`"${URL}"\r`, URL],
  [` ${URL}`, URL],
])('postgresStore(%j) is the store of %s', (typed, plain) => {
  expect(warningsOf(() => postgresStore(typed))).toEqual([]);
  expect(postgresStore(typed)).toBe(postgresStore(plain));
});

test.each([
  ['?schema=a?sslmode=verify-full', 'has a second ?'],
  ['?sslmode=disable ', 'has a space after its sslmode'],
  ['?sslmode=disable &schema=a', 'has a space after its sslmode'],
  ['?password=sesame ', 'ends with a space'],
])('a URL with %j causes one warning that it %s, without its password', (query, text) => {
  const warnings = warningsOf(() => postgresStore(URL + query));
  expect(warnings).toEqual([expect.stringContaining(text)]);
  expect(warnings[0]).not.toContain('sesame');
});

test.each([
  [undefined, 'the connection string or `pg` Pool is undefined'],
  ['', 'it is empty'],
])('postgresStore(%j) says that the value is missing', (value, text) => {
  expect(() => postgresStore(value as string)).toThrow(text);
});
