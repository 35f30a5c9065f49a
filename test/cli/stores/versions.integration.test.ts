import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { callProgram } from '../../support/call-program.ts';
import { MODULE, pathOf, storedRooms } from './versions.fixtures.ts';

describe('with a file of SQLite', () => {
  test('`check` says that it is normal for a scheduled kind to have no entities before its first run', async () => {
    const args = ['check', pathOf('../sweep-kind.mjs'), '--store', await storedRooms()];
    expect((await callProgram(args)).stdout).toContain(
      '"default", which is normal before its first scheduled run\n',
    );
  });

  test('`check` prints each finding with its remedy, fails for an incompatible entity, and does not change the file', async () => {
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
      '    remedy: add meta: { ifMissing: { guests: VALUE } } to the machine',
      'tables, version 1: none is stored for the cluster "default"; check the name of the kind, and --cluster-name',
      '',
    ]);
    expect(code).toBe(1);
    expect(readFileSync(file).equals(before)).toBe(true);
  });

  test('`--skip-finished` leaves out finished entities', async () => {
    const file = await storedRooms();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    const checked = () => callProgram(['check', MODULE, '--store', file, '--skip-finished']);
    database.exec("update chartmesh_entity set status = 'done' where state = 'old'");
    expect((await checked()).stdout).toMatch(/^rooms, version 2: 2 read, 2 of other versions; all/);
    database.exec("update chartmesh_entity set status = 'done'");
    const { code, stdout, stderr } = await checked();
    expect(stdout).toMatch(/^rooms, version 2: all are finished, and were skipped\n/);
    expect([code, stderr.includes('rooms')]).toEqual([0, false]);
  });

  test('`migrate` writes the compatible entities, and `--json` has a line for each kind', async () => {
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

  test('`check` fails for warnings only with `--strict`, and for a kind without entities only with `--require-entities`', async () => {
    const file = await storedRooms();
    const codeWith = async (...flags: string[]) =>
      (await callProgram(['check', MODULE, '--store', file, ...flags])).code;
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(`delete from chartmesh_entity where state = 'old'`);
    // The rooms have a warning, and no table is stored.
    expect([await codeWith(), await codeWith('--strict')]).toEqual([0, 1]);
    expect(await codeWith('--require-entities')).toBe(1);
    database.exec('delete from chartmesh_entity');
    expect([await codeWith('--strict'), await codeWith('--require-entities')]).toEqual([0, 1]);
  });

  test('`check --kind` checks only the named kind, and suggests a name if it is misspelt', async () => {
    const file = await storedRooms();
    const database = openDatabase(file);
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
});
