/** A global setup of Vitest: packs the build once, for all tests that install it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from './packed.ts';

export function setup(): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-pack-'));
  // `prepack` would build again, while other tests start nodes from the build.
  const args = ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  execFileSync('npm', args, { cwd: ROOT });
  process.env.CHARTMESH_TARBALL = join(folder, readdirSync(folder)[0] ?? '');
  return () => {
    delete process.env.CHARTMESH_TARBALL;
    rmSync(folder, { recursive: true, force: true });
  };
}
