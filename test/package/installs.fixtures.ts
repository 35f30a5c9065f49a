import { rmSync } from 'node:fs';
import { afterAll, beforeAll } from 'vitest';
import { emptyProject } from './empty-project.ts';
import type { Manager } from './managers.ts';
import { packedTarball, type Tarball } from './packed.ts';
import { cloneOfSources } from './sources.ts';
import { expectNodesMeet } from './two-nodes.ts';

/**
 * A long timeout, because installing from a git URL builds the package with all its development
 * dependencies.
 */
export const INSTALL_TIMEOUT_MS = 300_000;

export let tarball: Tarball;
export let clone: string;
beforeAll(() => {
  tarball = packedTarball();
  clone = cloneOfSources();
}, INSTALL_TIMEOUT_MS);
afterAll(() => {
  if (clone) rmSync(clone, { recursive: true, force: true });
});

export async function expectInstalls(manager: Manager, source: string): Promise<void> {
  const folder = emptyProject(manager.files);
  manager.add(folder, [source, 'xstate@5', 'rxjs']);
  await expectNodesMeet(folder, manager.nodeOptions);
}
