/**
 * The browser application, as text. The build replaces this module by its result, so the package
 * needs neither files beside its code, nor esbuild or Preact. Code that runs from the sources, as
 * tests and examples do, bundles the application at the first request.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { ReadyDrawings } from './drawing/drawings.ts';

export interface Assets {
  readonly script: string;
  /** It includes the font. */
  readonly style: string;
  /** A hash of both, for caching. */
  readonly version: string;
  /** The drawings of a node's own charts, which need no `elkjs`. */
  readonly drawings: ReadyDrawings;
}

let assets: Promise<Assets> | undefined;

export function loadAssets(): Promise<Assets> {
  assets ??= bundle();
  return assets;
}

function folderOf(packageName: string): string {
  return dirname(createRequire(import.meta.url).resolve(`${packageName}/package.json`));
}

async function bundle(): Promise<Assets> {
  const { build } = await import('esbuild');
  // Tests run a compiled copy of this file from another folder of the package.
  const root = folderOf('chartmesh');
  const read = (path: string, folder = root) => readFileSync(join(folder, path), 'utf8');
  const { outputFiles } = await build({
    absWorkingDir: join(root, 'src/console/browser'),
    entryPoints: { script: 'main.tsx', style: 'styles/main.css' },
    outdir: 'unwritten',
    write: false,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    loader: { '.woff2': 'dataurl' },
    // Both licences require their text in each copy.
    banner: {
      js: `/*! Includes Preact.\n${read('LICENSE', folderOf('preact'))}*/`,
      css: `/*! Includes IBM Plex Sans.\n${read('src/console/browser/styles/plex-license.txt')}*/`,
    },
  });
  const [script = '', style = ''] = ['.js', '.css'].map(
    (ending) => outputFiles.find(({ path }) => path.endsWith(ending))?.text,
  );
  const version = createHash('sha256').update(script).update(style).digest('hex').slice(0, 12);
  return {
    script,
    style,
    version,
    drawings: JSON.parse(read('src/console/drawing/own-charts.json')),
  };
}
