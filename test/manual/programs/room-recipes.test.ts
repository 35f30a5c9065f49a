/** The recipes of docs/recipes/rooms.md. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

const tables = blockOf('docs/recipes/rooms.md', '// tables.ts');
const main = blockOf('docs/recipes/rooms.md', '// tables.test.ts');

test('the test shown in the recipe passes: players who join concurrently fill the tables in order', async () => {
  const program = runFiles({ 'tables.ts': tables, 'main.ts': main });
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toContain('pass 1');
});

test('the test shown in the recipe fails as `not_storable` if the context of a room contains a function', async () => {
  const broken = replaced(
    tables,
    '          seats: seats.length',
    'leave() {}, seats: seats.length',
  );
  const program = runFiles({ 'tables.ts': broken, 'main.ts': main });
  expect(await program.exit()).toBe(1);
  expect(program.stdout).toMatch(/context\.leave is a function.*not_storable/s);
});
