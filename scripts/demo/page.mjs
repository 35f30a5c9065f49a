// The page of the demo's cluster, for `npm run demo -- --stay`.
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../harness/child-process.mjs';
import { SECRET } from './secret.mjs';

const PROGRAM = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));

/** Starts the page. Resolves to the line with its address, or to null without a page. */
export async function servePage(seed) {
  const child = spawn(process.execPath, [PROGRAM, 'console', '--seed', seed, '--no-open'], {
    env: { ...process.env, CHARTMESH_SECRET: SECRET },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  for await (const line of createInterface({ input: child.stdout })) return line;
  return null;
}
