import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { backticked, section, tableRows } from '../../../harness/manual/markdown.ts';
import { RIGHTS } from '../../../src/console/protocol/views.ts';
import { Program } from '../../support/program.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

const VISITOR = `
  import { serveConsole } from './console.ts';
  const server = serveConsole(async ({ headers }) => ({ name: 'ada', isStaff: headers.has('staff') }));
  server.listen(0, '127.0.0.1', async () => {
    const url = 'http://127.0.0.1:' + server.address().port + '/ops/entities/orders/o-1';
    const responses = [await fetch(url), await fetch(url, { headers: { staff: '1' } })];
    console.log(responses.map(({ status }) => status).join(' '));
    process.exit();
  });`;

test('the example serves the console to staff only', async () => {
  // The folder is inside the checkout, so that the import 'chartmesh' resolves to this package.
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/console.ts`, blockOf('docs/production/console.md', 'consoleHandler('));
  writeFileSync(`${folder}/visitor.mjs`, VISITOR);
  const program = new Program(['--import', 'tsx', `${folder}/visitor.mjs`], { cwd: root });
  onTestFinished(() => program.dispose());
  expect([await program.exit(), program.stdout], program.log).toEqual([0, '401 200\n']);
});

test('the table of rights in docs/production/console.md lists every right of the console', async () => {
  const page = await readFile(`${root}docs/production/console.md`, 'utf8');
  const rows = tableRows(section(page, 'Users and rights'));
  expect(rows.flatMap(([right = '']) => backticked(right))).toEqual(RIGHTS);
});
