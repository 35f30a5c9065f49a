// Installs packages that benchmarks compare with. They are no dependencies of the project, so each
// benchmark has a folder for them.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

export class Packages {
  #folder;

  constructor(folder) {
    this.#folder = folder;
  }

  /**
   * Installs some packages; without names, those of the manifest in the folder. Returns the reason
   * why they are missing, or null.
   */
  install(...names) {
    mkdirSync(this.#folder, { recursive: true });
    // Runs no install scripts. A package without a binary for this machine is left out instead of
    // compiled.
    const { status, stderr } = spawnSync(
      'npm',
      ['install', '--prefix', this.#folder, '--ignore-scripts', '--no-save', ...names],
      { cwd: this.#folder, encoding: 'utf8' },
    );
    if (status === 0) return null;
    const [, error] = /^npm error (?!code |errno |syscall )(.+)$/m.exec(stderr ?? '') ?? [];
    return error ?? lastLine(stderr ?? 'there is no npm');
  }

  /** Whether all of these, each as `name@version`, are installed. */
  has(...wanted) {
    return wanted.every((each) => {
      const name = each.slice(0, each.lastIndexOf('@'));
      const isThere = existsSync(`${this.#folder}/node_modules/${name}/package.json`);
      return isThere && this.versionOf(name) === each.replace(/(?!^)@/, ' ');
    });
  }

  /** The URL of a module whose function `load` imports these packages, ES modules too. */
  importer() {
    const file = `${this.#folder}/importer.mjs`;
    writeFileSync(file, 'export const load = (name) => import(name);\n');
    return pathToFileURL(file).href;
  }

  /** Returns the reason why this machine cannot run a package, or null. */
  problemOf(name) {
    const { status, stderr } = spawnSync(
      process.execPath,
      ['--input-type=module', '--eval', `await import(${JSON.stringify(name)}); process.exit();`],
      { cwd: this.#folder, encoding: 'utf8' },
    );
    if (status === 0) return null;
    const [, error] = /^\w*Error[^:]*: (.+)$/m.exec(stderr) ?? [];
    return `${name} cannot be loaded: ${error ?? lastLine(stderr)}`;
  }

  versionOf(name) {
    const manifest = `${this.#folder}/node_modules/${name}/package.json`;
    return `${name} ${JSON.parse(readFileSync(manifest, 'utf8')).version}`;
  }
}

const lastLine = (text) => text.trim().split('\n').at(-1);
