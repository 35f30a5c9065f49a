/** examples/agent as a user's project, with the packed chartmesh. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../package/packed.ts';

export const EXAMPLE = join(ROOT, 'examples/agent');
export const PACKAGE_FILE = 'examples/agent/package.json';

/** A long timeout, because the first test installs the AI SDK. */
export const LONG = { timeout: 600_000 };

export function copyExample(folder: string): void {
  const filter = (path: string) => !/^\/(node_modules|dist)$/.test(path.slice(EXAMPLE.length));
  cpSync(EXAMPLE, folder, { recursive: true, filter });
}
