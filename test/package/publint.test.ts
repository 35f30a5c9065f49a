import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { ROOT } from './packed.ts';

test('publint finds no problem in the tarball', () => {
  const args = ['run', String(process.env.CHARTMESH_TARBALL), '--strict'];
  const output = execFileSync('node_modules/.bin/publint', args, { cwd: ROOT, encoding: 'utf8' });
  expect(output).toContain('All good');
});
