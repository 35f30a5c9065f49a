import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { entities, sqliteStore } from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describeSqlite, newFile } from '../../support/sqlite.ts';

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url));
const MODULE = pathOf('../bookings.mjs');
const WITHOUT_KINDS = pathOf('../../../harness/goals.mjs');

/** Two rooms in `new`, and one in `old`. */
async function storedRooms(): Promise<string> {
  const file = newFile();
  const machine = createMachine({
    initial: 'new',
    states: { new: { on: { book: {}, age: 'old' } }, old: {} },
  });
  const { cluster } = await LocalNode.start({ nodeName: 'inn' });
  const rooms = entities(cluster, { name: 'rooms', machine, store: sqliteStore(file) });
  await rooms.started;
  await rooms.get('1').ask({ type: 'book' });
  await rooms.get('2').ask({ type: 'book' });
  await rooms.get('3\n').ask({ type: 'age' });
  await cluster.stop();
  return file;
}

describeSqlite('with a file of SQLite', () => {
  test('`check` says that it is normal for a scheduled kind to have no entities before its first run', {
    tags: 'slow',
  }, async () => {
    const args = ['check', pathOf('../sweep-kind.mjs'), '--store', await storedRooms()];
    expect((await callProgram(args)).stdout).toContain(
      '"default", which is normal before its first scheduled run\n',
    );
  });

  test('`check` prints each finding with its remedy, fails for an incompatible entity, and does not change the file', {
    tags: 'slow',
  }, async () => {
    const file = await storedRooms();
    const before = readFileSync(file);
    const { code, stdout } = await callProgram(['check', MODULE, '--store', file]);
    expect(stdout.split('\n')).toEqual([
      'rooms, version 2: 3 read, 3 of other versions; some are incompatible, and will not run',
      '  halts: 1 is in the state `old`, which is gone',
      '    keys: "3\\n"',
      "    remedy: add to migrate[1]: states: { 'old': 'NEW_PATH' }",
      '  note: 2 in `open` will not get the new delay `60000`',
      '    keys: "1", "2"',
      "    remedy: add to migrate[1]: start: { delays: ['60000'] }",
      '  warning: 2 lack the field `guests`, which the context of a new entity has',
      '    keys: "1", "2"',
      "    remedy: add to migrate[1]: context: (old) => ({ ...old, 'guests': VALUE })",
      'tables, version 1: none is stored for the cluster "default"; check the name of the kind, and --cluster-name',
      '',
    ]);
    expect(code).toBe(1);
    expect(readFileSync(file).equals(before)).toBe(true);
  });

  test('`--skip-finished` leaves out finished entities', {
    tags: 'slow',
  }, async () => {
    const file = await storedRooms();
    const database = await openDatabase(file);
    onTestFinished(() => void database.close());
    const checked = () => callProgram(['check', MODULE, '--store', file, '--skip-finished']);
    database.exec("update chartmesh_entity set status = 'done' where state = 'old'");
    expect((await checked()).stdout).toMatch(/^rooms, version 2: 2 read, 2 of other versions; all/);
    database.exec("update chartmesh_entity set status = 'done'");
    const { code, stdout, stderr } = await checked();
    expect(stdout).toMatch(/^rooms, version 2: all are finished, and were skipped\n/);
    expect([code, stderr.includes('rooms')]).toEqual([0, false]);
  });

  test('`migrate` writes the compatible entities, and `--json` has a line for each kind', {
    tags: 'slow',
  }, async () => {
    const env = { CHARTMESH_STORE: await storedRooms() };
    const lines = async (command: string) => {
      const { stdout } = await callProgram([command, MODULE, '--json'], env);
      return stdout.split('\n', 2).map((line) => JSON.parse(line));
    };
    expect(await lines('migrate')).toMatchObject([
      { kind: 'rooms', version: 2, ok: false, total: 3, outdated: 3, migrated: 2 },
      { kind: 'tables', ok: true, total: 0 },
    ]);
    expect((await lines('check'))[0]).toMatchObject({ outdated: 1 });
  });

  test('`check` fails for warnings only with `--strict`, and for a kind without entities only with `--require-entities`', {
    tags: 'slow',
  }, async () => {
    const file = await storedRooms();
    const codeWith = async (...flags: string[]) =>
      (await callProgram(['check', MODULE, '--store', file, ...flags])).code;
    const database = await openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(`delete from chartmesh_entity where state = 'old'`);
    // The rooms have a warning, and no table is stored.
    expect([await codeWith(), await codeWith('--strict')]).toEqual([0, 1]);
    expect(await codeWith('--require-entities')).toBe(1);
    database.exec('delete from chartmesh_entity');
    expect([await codeWith('--strict'), await codeWith('--require-entities')]).toEqual([0, 1]);
  });

  test('`check` says that a store may be the wrong one only if all kinds are empty', async () => {
    const file = await storedRooms();
    expect((await callProgram(['check', MODULE, '--store', file])).stderr).not.toContain('wrong');
    const { stderr } = await callProgram(['check', MODULE, '--store', file, '--kind', 'tables']);
    expect(stderr.split('\n').slice(-3)).toEqual([
      `chartmesh: ${file} has no entity of the kind tables`,
      'Unless the kind is new, this may be the wrong database: see --store.',
      '',
    ]);
  });

  test('`check --kind` checks only the named kind, and suggests a name if it is misspelt', {
    tags: 'slow',
  }, async () => {
    const file = await storedRooms();
    const database = await openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(`delete from chartmesh_entity where state = 'old'`);
    const checked = (kind: string) =>
      callProgram(['check', MODULE, '--store', file, '--require-entities', '--kind', kind]);
    const { code, stdout } = await checked('rooms');
    expect([code, stdout.match(/^\w+/gm)]).toEqual([0, ['rooms']]);
    expect(await checked('room')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--kind: unknown kind "room"; did you mean "rooms"?'),
    });
  });

  test('`doctor` says that the store lists no node, instead of reporting a connection problem', async () => {
    const { code, stdout } = await callProgram(['doctor', '--store', await storedRooms()]);
    expect(code).toBe(3);
    expect(stdout).toContain('the nodes of the sqlite store: none is listed there\n');
    expect(stdout).toContain('pass the store that they give to Cluster.start');
  });

  test.each(['check', 'migrate'])('`%s` shows its progress on standard error', async (command) => {
    const env = { CHARTMESH_STORE: await storedRooms() };
    // A log gets a line every five seconds.
    let now = systemClock.now();
    const clock = vi.spyOn(systemClock, 'now').mockImplementation(() => (now += 5_000));
    onTestFinished(() => clock.mockRestore());
    const { stdout, stderr } = await callProgram([command, MODULE], env);
    expect(stderr).toMatch(/^rooms: so far 3 read, 3 of other versions/m);
    expect(stdout).not.toContain('so far');
  });

  test('`check` of many kinds ends with a line that names the kinds that have failed', async () => {
    const env = { CHARTMESH_STORE: await storedRooms() };
    const { code, stdout } = await callProgram(['check', pathOf('../many-kinds.mjs')], env);
    expect([code, stdout.split('\n').at(-2)]).toEqual([1, 'failed for 1 of 6 kinds: rooms']);
  });

  test.each(['check', 'migrate'])(
    '`%s` fails if the entities are stored under another cluster name than `--cluster-name`',
    async (command) => {
      const env = { CHARTMESH_STORE: await storedRooms() };
      const { code, stdout } = await callProgram([command, MODULE, '--cluster-name', 'inn'], env);
      expect(stdout.split('\n')).toEqual([
        'rooms, version 2: none is stored for the cluster "inn", but some are for "default"; pass the right --cluster-name',
        'tables, version 1: none is stored for the cluster "inn"; check the name of the kind, and --cluster-name',
        '',
      ]);
      expect(code).toBe(1);
      const json = await callProgram([command, MODULE, '--cluster-name', 'inn', '--json'], env);
      expect(json.stdout.split('\n', 2).map((line) => JSON.parse(line))).toMatchObject([
        { kind: 'rooms', ok: false, otherClusters: ['default'] },
        { kind: 'tables', ok: true },
      ]);
    },
  );

  test.each([
    'export default { kinds: [rooms] }',
    'const app = { kinds: new Map([[1, { rooms }]]) }; app.app = app; export { app }',
  ])('`check` finds a kind in `%s`', async (exported) => {
    const file = await storedRooms();
    const from = JSON.stringify(MODULE);
    const source = `import { rooms } from ${from}; export { tables } from ${from}; ${exported}`;
    writeFileSync(`${file}.mjs`, source);
    const { code, stdout } = await callProgram(['check', `${file}.mjs`, '--store', file]);
    expect(stdout).toContain('rooms, version 2: 3 read');
    expect(code).toBe(1);
  });
});

test.each([
  [['check', MODULE], 'name the store with --store, or in CHARTMESH_STORE'],
  [['migrate'], 'usage: chartmesh migrate MODULE'],
  [['check', 'none.mjs', '--store', MODULE], 'there is no file'],
  [['check', WITHOUT_KINDS, '--store', MODULE], 'exports no kind from defineKind()'],
])('the invalid call %j exits with code 2', async (args, message) => {
  const { code, stderr } = await callProgram(args);
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(message) });
});
