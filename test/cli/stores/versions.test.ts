import { writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../src/system/clock.ts';
import { callProgram } from '../../support/call-program.ts';
import { MODULE, pathOf, storedRooms } from './versions.fixtures.ts';

const WITHOUT_KINDS = pathOf('../../../harness/goals.mjs');

describe('with a file of SQLite', () => {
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
