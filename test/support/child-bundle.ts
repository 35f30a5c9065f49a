/**
 * Puts node-program.mjs, the build and its libraries into one file before any test runs, together
 * with the code that V8 compiles from them. A child process starts in a third of the time of one
 * that loads and compiles 300 files.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** The script that a child process runs. It loads the bundle, whose path is its argument. */
export const CHILD_STARTER = fileURLToPath(new URL('start-node-program.cjs', import.meta.url));
/**
 * The path of the bundle. It includes the version of Node.js, because code compiled by another
 * release can crash Node.js, even if both have the same V8.
 */
export const CHILD_PROGRAM = `${ROOT}.tmp/node-program-${process.version}`;

export async function setup(): Promise<void> {
  // Only tests between processes need the build.
  if (!existsSync(`${ROOT}dist/index.js`) || isFresh()) return;
  const { buildSync } = await import('esbuild');
  const { outputFiles } = buildSync({
    entryPoints: [fileURLToPath(new URL('node-program.mjs', import.meta.url))],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    external: ['@nats-io/transport-node'],
    // `sideEffects: false` in package.json would drop parts of the build that are imported only to
    // run.
    ignoreAnnotations: true,
    logLevel: 'warning',
  });
  // Writes a temporary file and renames it, because a concurrent test run may be starting processes
  // from the bundle.
  const file = `${CHILD_PROGRAM}.${process.pid}`;
  writeFileSync(file, Buffer.concat([Buffer.alloc(4), outputFiles[0]?.contents ?? Buffer.of()]));
  const { status, stderr } = spawnSync(process.execPath, [CHILD_STARTER, file, 'compile'], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`the program of child processes does not start:\n${stderr}`);
  renameSync(file, CHILD_PROGRAM);
}

/** Whether the bundle is newer than all of its inputs. Each build rewrites `.tmp/built`. */
function isFresh(): boolean {
  const writtenMs = changedMs(CHILD_PROGRAM) ?? 0;
  const own = ['test/support', 'harness'].flatMap((folder) =>
    readdirSync(ROOT + folder).map((name) => `${folder}/${name}`),
  );
  const changes = ['.tmp/built', ...own].map((file) => changedMs(ROOT + file) ?? writtenMs);
  return changes.every((ms) => ms < writtenMs);
}

function changedMs(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}
