/** The package managers that people install chartmesh with, in the versions that the tests use. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './packed.ts';

/**
 * The folder in which the package managers are installed, which is kept between runs. They are not
 * dependencies of the checkout, because development needs only npm.
 */
const FOLDER = join(ROOT, '.tmp/package-managers');
const VERSIONS = { pnpm: '12.30.1', yarn: '1.22.22', '@yarnpkg/cli-dist': '4.18.1' };

/** The options with which `yarn node` starts Node.js for Plug'n'Play. */
const PNP_OPTIONS = ['--require', './.pnp.cjs', '--experimental-loader', './.pnp.loader.mjs'];

/**
 * The environment without the variables that the test runner and an outer `npm run` set for their
 * child processes.
 */
const { NODE_ENV: _, NODE_OPTIONS: __, INIT_CWD: ___, ...ENV } = process.env;

export interface Manager {
  /** Adds packages to the project in the folder; throws with everything that was printed. */
  add(folder: string, packages: readonly string[]): void;
  /** Files that a project needs beside its package.json. */
  readonly files: Readonly<Record<string, string>>;
  /** The options that `node` needs to run a program of such a project. */
  readonly nodeOptions: readonly string[];
}

export function installManagers(): void {
  installIn(FOLDER, VERSIONS);
}

/**
 * Installs the lowest versions of the peer dependencies that package.json supports, and returns
 * their `node_modules` folder.
 */
export function installLowestPeers(): string {
  const { peerDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const lowest = (name: string) => peerDependencies[name].replace('^', '');
  const folder = join(ROOT, '.tmp/lowest-peers');
  installIn(folder, { xstate: lowest('xstate'), rxjs: lowest('rxjs') });
  return join(folder, 'node_modules');
}

function installIn(folder: string, versions: Readonly<Record<string, string>>): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true }));
  const packages = Object.entries(versions).map(([name, version]) => `${name}@${version}`);
  run('npm', ['install', '--save-exact', '--no-audit', '--no-fund', ...packages], folder);
}

export const npm: Manager = {
  add: (folder, packages) => run('npm', ['install', ...packages], folder),
  files: {},
  nodeOptions: [],
};

/**
 * pnpm fails where a dependency has an install script that the project neither allows nor forbids.
 */
export function pnpm(allowBuilds: Readonly<Record<string, boolean>>): Manager {
  const lines = Object.entries(allowBuilds).map(([name, isAllowed]) => `  ${name}: ${isAllowed}\n`);
  return {
    add: (folder, packages) =>
      run(join(FOLDER, 'node_modules/.bin/pnpm'), ['add', ...packages], folder),
    files: { 'pnpm-workspace.yaml': `allowBuilds:\n${lines.join('')}` },
    nodeOptions: [],
  };
}

export const yarnClassic: Manager = {
  add: (folder, packages) => runNode('yarn/bin/yarn.js', ['add', ...packages], folder),
  files: {},
  nodeOptions: [],
};

export function yarn(linker: 'node-modules' | 'pnp'): Manager {
  return {
    add: (folder, packages) => {
      // Modern Yarn ignores .npmrc, and needs a name for a package that is given as a file.
      const named = packages.map((each) =>
        each.startsWith('/') ? `chartmesh@file:${each}` : each,
      );
      const registry = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' });
      runNode('@yarnpkg/cli-dist/bin/yarn.js', ['add', ...named], folder, {
        YARN_ENABLE_TELEMETRY: '0',
        YARN_NODE_LINKER: linker,
        YARN_NPM_REGISTRY_SERVER: registry.trim(),
      });
    },
    // Its own lockfile marks the folder as a project, whatever the parent folders contain.
    files: { 'yarn.lock': '' },
    nodeOptions: linker === 'pnp' ? PNP_OPTIONS : [],
  };
}

function runNode(file: string, args: readonly string[], cwd: string, env = {}): void {
  run(process.execPath, [join(FOLDER, 'node_modules', file), ...args], cwd, env);
}

function run(command: string, args: readonly string[], cwd: string, env = {}): void {
  try {
    execFileSync(command, args, { cwd, env: { ...ENV, ...env }, encoding: 'utf8', stdio: 'pipe' });
  } catch (error) {
    const { stdout, stderr } = Object(error);
    throw new Error(`${command} ${args.join(' ')} failed:\n${stdout}\n${stderr}`);
  }
}
