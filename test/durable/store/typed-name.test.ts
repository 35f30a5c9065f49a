/** The names of stores as they come from env files and shells. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import pg from 'pg';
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

/** Changes to an empty folder for the rest of the test. */
function enterNewFolder(): void {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'chartmesh-names-'))];
  process.chdir(folder);
  onTestFinished(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
}

function refusalOf(create: () => unknown): string {
  try {
    create();
  } catch (error) {
    expect(error).toMatchObject({ code: 'STORE_SETUP', reason: 'invalid' });
    return `${Object(error).message}. ${Object(error).hint}`;
  }
  return 'accepted';
}

test.each([
  'sqlite:shop.db',
  'sqlite::memory:',
  'jdbc:sqlite:shop.db',
  '"shop.db"',
  '"shop.db',
  './"shop.db"',
  'shop.db\r',
  ' shop.db',
  URL,
  `"${URL}"`,
])('sqliteStore(%j) refuses to create a file, and does not quote the name', (typed) => {
  enterNewFolder();
  const refusal = refusalOf(() => sqliteStore(typed));
  expect(refusal).toContain('Pass sqliteStore() a plain path');
  expect(refusal).not.toContain('sesame');
  expect(readdirSync('.')).toEqual([]);
});

test.each(['sqlite:shop.db', '"shop.db"', "'file:shop.db'", 'shop.db\r', ' shop.db'])(
  'sqliteStore(%j) accepts an existing file, and warns once that the commands open another',
  (typed) => {
    enterNewFolder();
    writeFileSync(typed, '');
    const [own, other] = [typed, 'shop.db'].map((name) => JSON.stringify(resolve(name)));
    expect(warningsOf(() => sqliteStore(typed))).toEqual([
      expect.stringContaining(
        `opens ${own}, but commands such as \`chartmesh ls\` read the same value as ${other}.`,
      ),
    ]);
  },
);

test('sqliteStore warns that `sqlite::memory:` is a file, if that exists', () => {
  enterNewFolder();
  writeFileSync('sqlite::memory:', '');
  expect(warningsOf(() => sqliteStore('sqlite::memory:'))).toEqual([
    expect.stringContaining('`chartmesh ls` refuse the same value'),
  ]);
});

test.each(['my shop.db', 'file:other.db', "ann's.db", './a:b.db', 'C:\\shop.db'])(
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
  ['?sslmode=disable ', 'has a space after its sslmode'],
  ['?sslmode=disable &schema=a', 'has a space after its sslmode'],
  ['?password=sesame ', 'ends with a space'],
])('a URL with %j causes one warning that it %s, without its password', (query, text) => {
  const warnings = warningsOf(() => postgresStore(URL + query));
  expect(warnings).toEqual([expect.stringContaining(text)]);
  expect(warnings[0]).not.toContain('sesame');
});

test.each([
  ['?application_name=shop?sslmode=verify-full', false],
  ['??sslmode=verify-full', false],
  ['?schema=shop?password=sesame', true],
])('a URL with %j is refused without its password, also in a pool', (query, isInSchema) => {
  for (const database of [URL + query, new pg.Pool({ connectionString: URL + query })]) {
    const refusal = refusalOf(() => postgresStore(database));
    expect(refusal).toContain('has a second ?');
    expect(refusal).not.toContain('sesame');
    expect(refusal.includes('alter schema')).toBe(isInSchema);
  }
});

test.each(['?schema=a&sslmode=verify-full', '?password=a%3Fb=c', '?password=why?'])(
  'a URL with %j is accepted',
  (query) => expect(refusalOf(() => postgresStore(URL + query))).toBe('accepted'),
);

test.each([
  [undefined, 'the connection string or `pg` Pool is undefined'],
  ['', 'it is empty'],
])('postgresStore(%j) says that the value is missing', (value, text) => {
  expect(() => postgresStore(value as string)).toThrow(text);
});

test.each(['tenant:42.db', 'run-2027-01-05T20:15:58.000Z.db'])(
  '`sqliteStore` accepts the new file %s, whose colon is part of its name',
  (name) => {
    expect(sqliteStore(name).name).toBe('sqlite');
  },
);
