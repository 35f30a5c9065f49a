/** The recipes of docs/recipes/rooms.md. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

const tables = blockOf('docs/recipes/rooms.md', '// tables.ts');
const main = blockOf('docs/recipes/rooms.md', '// tables.test.ts');

test('concurrent players fill the tables in order, and the test of the page passes', async () => {
  const program = runFiles({ 'tables.ts': tables, 'main.ts': main });
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toContain('pass 1');
});

test('the test of the page shows the warning of a room that cannot move', async () => {
  const broken = replaced(
    tables,
    '          seats: seats.length',
    'leave() {}, seats: seats.length',
  );
  const program = runFiles({ 'tables.ts': broken, 'main.ts': main });
  expect(await program.exit()).toBe(1);
  expect(program.stdout).toMatch(/CHARTMESH_CANNOT_MOVE.*context\.leave/);
});
