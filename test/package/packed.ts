import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const MODULES = join(ROOT, 'node_modules');
const SHARED = ['@noble/hashes', 'croner', 'lru-cache', 'msgpackr', 'valibot', '@types/node'];

export interface Tarball {
  readonly path: string;
  /** Paths inside the package, sorted. */
  readonly files: readonly string[];
}

/** The package as `npm publish` would upload it. All tests of a run share the file. */
export function packedTarball(): Tarball {
  const path = process.env.CHARTMESH_TARBALL;
  if (path === undefined)
    throw new Error("add pack.ts to the `globalSetup` of this test's project");
  const listing = execFileSync('tar', ['-tzf', path], { encoding: 'utf8' });
  return {
    path,
    files: listing
      .trim()
      .split('\n')
      .map((line) => line.replace(/^package\//, ''))
      .sort(),
  };
}

/**
 * Downloads and unpacks an npm package without its dependencies, and returns its folder. The folder
 * is kept between runs.
 */
export function unpacked(name: string, version: string): string {
  const cwd = join(ROOT, `.tmp/${name}-${version}`);
  const done = join(cwd, 'unpacked');
  if (!existsSync(done)) {
    mkdirSync(cwd, { recursive: true });
    execFileSync('npm', ['pack', '--silent', `${name}@${version}`], { cwd });
    execFileSync('tar', ['-xzf', `${name}-${version}.tgz`], { cwd });
    writeFileSync(done, '');
  }
  return join(cwd, 'package');
}

export interface Run {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Consumer {
  readonly folder: string;
  write(file: string, text: string): void;
  /** Runs a file of the project with plain Node.js and the given options. */
  node(file: string, ...options: readonly string[]): Run;
  /** Bundles `file` and its imports into the file `into`, except for the `external` packages. */
  bundle(file: string, into: string, external: readonly string[]): void;
  /** Compiles the project, and returns one line for each error. */
  tsc(compiler?: string): readonly string[];
  remove(): void;
}

/**
 * Creates a user's project with the package installed. The package is unpacked, not linked, because
 * a link would let it find this repository's node_modules and hide a dependency that it does not
 * declare. `peers` is the folder from which the project gets xstate and rxjs.
 */
export function installConsumer(
  tarball: string,
  more: readonly string[] = [],
  peers = MODULES,
): Consumer {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-consumer-'));
  const modules = join(folder, 'node_modules');
  const home = join(modules, 'chartmesh');
  mkdirSync(home, { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '-C', home, '--strip-components=1']);
  const link = (from: string, name: string) => {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(join(from, name), join(modules, name), 'dir');
  };
  for (const name of ['xstate', 'rxjs']) link(peers, name);
  for (const name of [...SHARED, ...more]) link(MODULES, name);
  const write = (file: string, text: string) => writeFileSync(join(folder, file), text);
  const run = (...args: readonly string[]): Run =>
    spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', timeout: 100_000 });
  write('package.json', JSON.stringify({ name: 'consumer', private: true, type: 'module' }));

  return {
    folder,
    write,
    node: (file, ...options) => run(...options, file),
    bundle: (file, into, external) => {
      buildSync({
        ...{ absWorkingDir: folder, entryPoints: [file], outfile: into, external: [...external] },
        ...{ bundle: true, platform: 'node', format: 'esm', logLevel: 'error' },
      });
    },
    tsc: (compiler = join(MODULES, 'typescript/bin/tsc')) => {
      const { status, stdout } = run(compiler, '-p', '.', '--pretty', 'false');
      if (status === null) throw new Error('the compiler was stopped by its time limit');
      return stdout.split('\n').filter((line) => line.includes('error TS'));
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
