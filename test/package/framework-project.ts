/** A user's project with the packed chartmesh and the frameworks of `frameworks/package.json`. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { PostgresServer } from '../support/postgres-server.ts';
import { Program } from '../support/program.ts';
import { emptyProject } from './empty-project.ts';
import { ROOT } from './packed.ts';

/** These variables turn off the telemetry and the update checks of Next.js, Prisma and pm2. */
const OFFLINE = {
  CHECKPOINT_DISABLE: '1',
  DO_NOT_TRACK: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  PM2_DISABLE_VERSION_CHECK: '1',
  PM2_DISCRETE_MODE: '1',
};

/** The kind that the guides import as `./order.js`. */
export const ORDER = `
  import { defineKind } from 'chartmesh/durable';
  import { reply } from 'chartmesh/machine';
  import { assign, createMachine } from 'xstate';
  const machine = createMachine({
    context: { items: 0 },
    on: {
      add: {
        actions: [
          assign({ items: ({ context }) => context.items + 1 }),
          reply(({ context }) => context.items),
        ],
      },
      settled: { actions: assign({ items: ({ context }) => context.items + 1 }) },
      price: { actions: reply(() => 100) },
    },
  });
  export const orderKind = defineKind({ name: 'orders', machine, input: () => ({}) });
`;

const readJson = (file: string) => JSON.parse(fs.readFileSync(join(ROOT, file), 'utf8'));

/** Installs the frameworks and chartmesh's dependencies once, and keeps them between runs. */
function installedModules(packageFile: string): string {
  const wanted = readJson(packageFile);
  const { chartmesh: _, ...dependencies } = {
    ...wanted.dependencies,
    ...wanted.devDependencies,
    ...readJson('package.json').dependencies,
  };
  const manifest = JSON.stringify({ private: true, dependencies });
  const digest = createHash('sha256').update(manifest).digest('hex').slice(0, 12);
  const cwd = join(tmpdir(), `chartmesh-frameworks-${digest}`);
  if (!fs.existsSync(join(cwd, 'installed'))) {
    fs.mkdirSync(cwd, { recursive: true });
    fs.writeFileSync(join(cwd, 'package.json'), manifest);
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier'];
    execFileSync('npm', ['install', '--prefer-offline', ...flags], { cwd, stdio: 'pipe' });
    fs.writeFileSync(join(cwd, 'installed'), '');
  }
  return join(cwd, 'node_modules');
}

/** Creates a project for one test, with the packages of `packageFile`, and returns its folder. */
export function installedProject(tarball: string, type: string, packageFile: string): string {
  const folder = emptyProject({ 'package.json': JSON.stringify({ private: true, type }) });
  // Hard links, because tools resolve symbolic links and would then not find chartmesh.
  execFileSync('cp', ['-al', installedModules(packageFile), folder]);
  const home = join(folder, 'node_modules/chartmesh');
  fs.mkdirSync(home);
  execFileSync('tar', ['-xzf', tarball, '-C', home, '--strip-components=1']);
  return folder;
}

/** Creates a project and a PostgreSQL server for one test. */
export async function frameworkProject(
  tarball: string,
  type: 'module' | 'commonjs' = 'module',
  packageFile = 'test/package/frameworks/package.json',
) {
  const folder = installedProject(tarball, type, packageFile);
  const server = await PostgresServer.start();
  onTestFinished(() => server.stop());
  const { NODE_ENV: _, ...inherited } = process.env;
  const env: NodeJS.ProcessEnv = {
    ...inherited,
    ...OFFLINE,
    NO_COLOR: '1',
    PM2_HOME: join(folder, '.pm2'),
    DATABASE_URL: `postgres://test@localhost/postgres?host=${server.options.host}`,
  };

  const write = (file: string, text: string) => {
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true });
    fs.writeFileSync(join(folder, file), text);
  };
  /** Writes each block to the file that its first line names. */
  const writeBlocks = (...blocks: readonly string[]) => {
    for (const block of blocks) {
      const file = /^(?:\/\/|<!--) (\S+)/.exec(block)?.[1];
      if (file === undefined) throw new Error(`the block names no file: ${block}`);
      write(file, block);
    }
  };
  const start = (args: readonly string[], cwd = folder) => {
    const program = new Program(args, { cwd, env });
    onTestFinished(() => program.dispose());
    return program;
  };
  const run = async (...args: readonly string[]) => {
    const program = start(args);
    expect(await program.exit(240_000), program.log).toBe(0);
    return program;
  };
  return { folder, server, env, write, writeBlocks, start, run };
}
