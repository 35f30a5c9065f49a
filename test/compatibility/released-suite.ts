/** Runs a release's own tests, from the git history, on a copy of today's sources and build. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { JsonTestResults } from 'vitest/node';
import { COMMITS, type Release } from '../../harness/release.mjs';
import { ROOT } from '../package/packed.ts';
import { Program } from '../support/program.ts';
import { ADDED_FILES, upgraded, withTodaysWording } from './upgrade-steps.ts';

export const RUN_LIMIT_MS = 1_200_000;

export interface Failure {
  /** `FILE > TEST`, or only the file if it fails outside its tests. */
  readonly id: string;
  readonly message: string;
}

const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, maxBuffer: 2 ** 28 });

export class ReleasedSuite {
  readonly folder = mkdtempSync(join(ROOT, '.tmp/released-suite-'));

  /** `aliases` maps source paths of the release to today's, where git detects no rename. */
  constructor(release: Release, aliases: Readonly<Record<string, string>>) {
    const { folder } = this;
    execFileSync('tar', ['-x', '-C', folder], {
      input: git('archive', COMMITS[release], '.', ':!src'),
    });
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (!/\.(ts|tsx|mjs)$/.test(name)) continue;
      const source = upgraded(readFileSync(join(folder, name), 'utf8'));
      writeFileSync(
        join(folder, name),
        name.endsWith('.test.ts') ? withTodaysWording(source) : source,
      );
    }
    for (const path of ['src', 'dist', 'package.json']) {
      cpSync(join(ROOT, path), join(folder, path), { recursive: true });
    }
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'dir');
    const changes = String(
      git('diff', '--find-renames', '--name-status', COMMITS[release], '--', 'src'),
    );
    const renames = [...changes.matchAll(/^R\d+\t(.+)\t(.+)$/gm)].map((match) => match.slice(1));
    for (const [old = '', now = ''] of [...renames, ...Object.entries(aliases)]) {
      this.#write(old, `export * from './${relative(dirname(old), now)}';\n`);
    }
    for (const [path, text] of Object.entries(ADDED_FILES)) this.#write(path, text);
  }

  /** Runs the quick tests below these paths. */
  async run(paths: readonly string[]): Promise<{ passed: number; failures: Failure[] }> {
    const report = join(this.folder, 'report.json');
    rmSync(report, { force: true });
    const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|CI$)/.test(name));
    const env = {
      ...Object.fromEntries(inherited),
      NO_COLOR: '1',
      CHARTMESH_REPORT: report,
    };
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--project=quick', ...paths];
    const vitest = new Program(args, { cwd: this.folder, env });
    await vitest.exit(RUN_LIMIT_MS).finally(() => vitest.dispose());
    const { log } = vitest;
    // The JSON report omits unhandled errors, so they are read from the log.
    const unhandled = [
      ...log.matchAll(/This error originated in "(.+?)".*\s+The last test .*? was "(.+)"\. /g),
    ].map(([, file, test]) => ({ id: `${file} > ${test} (unhandled error)`, message: log }));
    const caught = Number(/Vitest caught (\d+) unhandled error/.exec(log)?.[1] ?? 0);
    if (!existsSync(report) || caught !== unhandled.length) throw new Error(log);
    const { numPassedTests, testResults }: JsonTestResults = JSON.parse(
      readFileSync(report, 'utf8'),
    );
    const failures = testResults.flatMap(({ name, status, message, assertionResults }) => {
      const file = relative(this.folder, name);
      const failed = assertionResults.filter((each) => each.status === 'failed');
      if (status === 'failed' && failed.length === 0) return { id: file, message };
      return failed.map(({ fullName, failureMessages }) => ({
        id: `${file} > ${fullName}`,
        message: String(failureMessages),
      }));
    });
    return { passed: numPassedTests, failures: [...failures, ...unhandled] };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  #write(path: string, text: string): void {
    mkdirSync(join(this.folder, dirname(path)), { recursive: true });
    writeFileSync(join(this.folder, path), text);
  }
}
