import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { defineKind, entities, sqliteStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { runFiles } from '../pages/run-program.ts';

describe('docs/production/runbook.md', () => {
  test('its program reads the context of an entity from a backup without changing the file', async () => {
    const file = newFile();
    const { cluster } = await LocalNode.start({ nodeName: 'shop', store: sqliteStore(file) });
    const context = { id: 'o-1', address: 'Elm Row 2' };
    const machine = createMachine({ context, initial: 'open', states: { open: {} } });
    await entities(cluster, defineKind({ name: 'orders', machine })).create('o-1');
    await cluster.stop();
    const before = readFileSync(file);
    const source = blockOf('docs/production/runbook.md', 'restored.db');
    const program = runFiles({ 'main.ts': source.replace("'restored.db'", JSON.stringify(file)) });
    expect(await program.exit(), program.log).toBe(0);
    expect(program.stdout).toBe('{"id":"o-1","address":"Elm Row 2"}\n');
    expect(readFileSync(file).equals(before)).toBe(true);
  });
});
