import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, sqliteStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';

const MODULE = fileURLToPath(new URL('../damaging-kinds.mjs', import.meta.url));

async function commandFor(name: string) {
  const file = newFile();
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store: sqliteStore(file) });
  const machine = createMachine({ context: { city: 'Ur' }, initial: 'open', states: { open: {} } });
  await entities(cluster, defineKind({ name, machine })).create('a');
  await cluster.stop();
  return (command: string, ...flags: string[]) =>
    callProgram([command, MODULE, '--store', file, '--kind', name, ...flags]);
}

describe('with a migration that loses values or skips work of stored entities', () => {
  test('`migrate` warns about context values that would be lost, and with `--strict` writes nothing', async () => {
    const cli = await commandFor('misspelt');
    expect(await cli('migrate', '--strict')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('nothing is written'),
    });
    expect(await cli('migrate')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('1 migrated'),
      stderr: expect.stringContaining(
        'misspelt: warning: 1 will get undefined in `context.to` from the migration\n' +
          'misspelt: note: 1 will no longer have the field `city` after the migration\n',
      ),
    });
  });

  test('`migrate` exits with 1, and keeps the record, if a migration computes NaN', async () => {
    const cli = await commandFor('invalid');
    expect(await cli('migrate')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(
        'halts: 1 would get NaN or an invalid date in `context.cents`',
      ),
    });
    expect((await cli('check')).stdout).toContain('1 read, 1 of other versions');
  });

  test('`check` fails if an entity would wait forever for an invocation that never starts', async () => {
    const cli = await commandFor('stranded');
    expect(await cli('check')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(
        '  stranded: 1 in `shipping` will wait forever, since `ship`',
      ),
    });
  });

  test.for(['check', 'migrate'])(
    '`%s --strict` exits with 0, and only notes it, if stored entities miss a new delay in a deploy that also adds an index',
    async (command) => {
      const cli = await commandFor('indexed');
      expect(await cli(command, '--strict')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('  note: 1 in `open` will not get'),
      });
    },
  );

  test('`check` fails only with `--strict` if an invocation would not start but an event can still move the entity on', async () => {
    const cli = await commandFor('movable');
    expect((await cli('check')).code).toBe(0);
    expect(await cli('check', '--strict')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('  warning: 1 in `shipping` will not get'),
    });
  });
});
