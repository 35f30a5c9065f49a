/**
 * Puts node-program.mjs, the build and its libraries into one file before any test runs, together
 * with the code that V8 compiles from them. A child process starts in a third of the time of one
 * that loads and compiles 300 files.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** Loads the file, which is its argument. */
export const CHILD_STARTER = fileURLToPath(new URL('start-node-program.cjs', import.meta.url));
/** Compiled code of another release can crash Node.js, even where both have the same V8. */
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
  // A concurrent test run may be starting processes.
  const file = `${CHILD_PROGRAM}.${process.pid}`;
  writeFileSync(file, Buffer.concat([Buffer.alloc(4), outputFiles[0]?.contents ?? Buffer.of()]));
  const { status, stderr } = spawnSync(process.execPath, [CHILD_STARTER, file, 'compile'], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`the program of child processes does not start:\n${stderr}`);
  renameSync(file, CHILD_PROGRAM);
}

/** Whether the file is newer than all that it contains. Each build writes `.tmp/built` anew. */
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
