import { writeFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readArguments, readWayIn } from '../../../src/cli/call/arguments.ts';
import { openStore } from '../../../src/cli/stores/open-store.ts';
import { newFile } from '../../support/sqlite.ts';

async function labelOf(text: string): Promise<string> {
  const { store, label, close } = await openStore(text);
  await close();
  return `${store.name} ${label}`;
}

test('`--store` accepts a SQLite file as an absolute, relative, quoted or ~ path, or as a file: or sqlite: URL', async () => {
  const file = newFile();
  writeFileSync(file, '');
  vi.stubEnv('HOME', dirname(file));
  onTestFinished(() => void vi.unstubAllEnvs());
  const near = relative('.', file);
  const texts = [file, near, `"${file}"\n`, `file:${near}`, `file://${file}`, '~/orders.db'];
  for (const text of [...texts, `sqlite:${near}`, `sqlite://${file}`]) {
    expect(await labelOf(text)).toBe(`sqlite ${file}`);
  }
});

test.each([
  ['postgres://ann:hunter2@localhost:5433/shop', 'postgres://localhost:5433/shop'],
  ['postgresql://ann:hunter%232@localhost/shop?schema=orders', 'postgres://localhost/shop'],
  ['postgres://ann@/shop?host=/run/postgresql&password=hunter2', 'postgres://localhost/shop'],
])('`--store` accepts the URL %s, and labels it without the password', async (text, label) => {
  expect(await labelOf(text)).toBe(`postgres ${label}`);
});

test('`--store` refuses a PostgreSQL URL with several hosts, and says so', async () => {
  await expect(openStore('postgres://one:5432,two:5432/shop')).rejects.toThrow('several hosts');
});

test.each([
  'mysql://ann:hunter2@localhost/shop',
  'jdbc:postgresql://localhost/shop?password=hunter2',
  'host=localhost password=hunter2',
  'ann:hunter2@localhost/shop',
  'postgres://ann:hunter2#x@localhost/shop',
  'postgres://ann:hunter2/x@localhost/shop',
  ':memory:',
  '',
])('`--store` refuses %j, without echoing a password', async (text) => {
  const refused = expect(openStore(text)).rejects;
  await refused.toMatchObject({
    code: 'WRONG_USAGE',
    message: expect.not.stringContaining('hunter'),
  });
});

test.each([
  [[], { CHARTMESH_STORE: 'a.db' }, { store: 'a.db' }],
  [[], { CHARTMESH_STORE: 'a.db', CHARTMESH_SEEDS: 'a:1' }, { seeds: 'a:1' }],
  [['--store', 'b.db'], { CHARTMESH_STORE: 'a.db', CHARTMESH_SEEDS: 'a:1' }, { store: 'b.db' }],
  [['--seed', 'b:1'], { CHARTMESH_STORE: 'a.db' }, { seeds: ['b:1'] }],
])(
  '`--store` and `--seed` override the environment, where CHARTMESH_SEEDS overrides CHARTMESH_STORE: %j with %j',
  (args, env, way) => {
    expect(readWayIn(readArguments(args).values, env)).toEqual(way);
  },
);
