import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, sqliteStore } from '../../../../src/durable/index.ts';
import { LocalNode } from '../../../support/local-node.ts';

test('two nodes that share a file with libsql each warn once', async () => {
  const Database = createRequire(import.meta.url)('libsql');
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-shared-'));
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => {
    emitWarning.mockRestore();
    rmSync(folder, { recursive: true });
  });
  const warnings: string[] = [];
  const start = async (nodeName: string) => {
    const store = sqliteStore(new Database(join(folder, 'jobs.db')));
    const { cluster } = await LocalNode.start({ nodeName, store });
    cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_OLD_SQLITE')
        warnings.push(`${nodeName}: ${/uses SQLite [\d.]+\d/.exec(event.message)}`);
    });
    await entities(cluster, defineKind({ name: 'jobs', machine: createMachine({}) })).started;
    return cluster;
  };
  const first = await start('a');
  expect(warnings).toEqual([]);
  const second = await start('b');
  await expect
    .poll(() => warnings.sort())
    .toEqual(['a: uses SQLite 3.45.1', 'b: uses SQLite 3.45.1']);
  await Promise.all([first.stop(), second.stop()]);
});
