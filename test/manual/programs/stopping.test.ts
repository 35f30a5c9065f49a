/** The program of docs/production/stopping.md that declares its node with `await using`. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';

test('a script that declares its node with `await using` exits at its end', async () => {
  const source = blockOf('docs/production/stopping.md', '// briefly.ts');
  const program = runFiles({ 'main.ts': source.replace('4001', `${await freePort()}`) });
  expect(await program.exit()).toBe(0);
  expect(program.stdout).toBe('running\n');
});
