/**
 * A Vitest plugin that compiles `src/` once with esbuild, so that Node.js can import it directly.
 * Vitest's own transform of some 700 modules would add about half a minute to each run.
 *
 * Vitest can neither watch, mock nor reset modules that Node.js has imported. So the plugin is off
 * in watch mode and for coverage, and tests that mock modules are in a project without it.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync, version } from 'esbuild';
import type { Plugin } from 'vitest/config';

const SOURCES = fileURLToPath(new URL('../../src/', import.meta.url));
const OUTPUT = fileURLToPath(new URL('../../.tmp/compiled-sources/', import.meta.url));
/** The digest of the inputs of the last compilation. */
const STAMP = `${OUTPUT}digest`;
const SETTINGS = [`${SOURCES}../tsconfig.json`, fileURLToPath(import.meta.url)];
const TS_IMPORT = /((?:from |import ?\(?)"\.[^"]*)\.ts"/g;

/** Matches the compiled files, for the option `server.deps.external`. */
export const COMPILED = /\/\.tmp\/compiled-sources\//;

let isCompiled = false;

export const compiledSources: Plugin = {
  name: 'compiled-sources',
  enforce: 'pre',
  configureVitest({ vitest: { config } }) {
    if (isCompiled || config.watch || config.coverage.enabled) return;
    compile();
    isCompiled = true;
  },
  resolveId(specifier, importer) {
    if (!isCompiled || importer === undefined || !specifier.endsWith('.ts')) return null;
    const path = resolve(dirname(importer), specifier);
    // The output of a moved or deleted source remains, and must not satisfy an outdated import.
    if (!path.startsWith(SOURCES) || !existsSync(path)) return null;
    return `${OUTPUT}${path.slice(SOURCES.length, -2)}js`;
  },
};

function compile(): void {
  const files = readdirSync(SOURCES, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => resolve(parentPath, name));
  const hash = createHash('sha256').update(version);
  for (const file of [...files, ...SETTINGS]) hash.update(`${file}\0`).update(readFileSync(file));
  const digest = hash.digest('hex');
  if (existsSync(STAMP) && readFileSync(STAMP, 'utf8') === digest) return;
  rmSync(STAMP, { force: true });
  const { outputFiles } = buildSync({
    entryPoints: files.filter((file) => file.endsWith('.ts')),
    outbase: SOURCES,
    outdir: OUTPUT,
    format: 'esm',
    target: 'node26',
    sourcemap: true,
    write: false,
  });
  for (const { path, text } of outputFiles) {
    update(path, path.endsWith('.js') ? text.replace(TS_IMPORT, '$1.js"') : text);
  }
  writeFileSync(STAMP, digest);
}

/** Leaves an unchanged file alone, since a concurrent run may be reading it. */
function update(path: string, text: string): void {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
