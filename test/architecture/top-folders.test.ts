/** Imports between the top-level folders of the repository go one way, as those inside `src/` do. */
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { importsOf } from './imports.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** A folder may import from the rows below its own. `dist` is the build of `src`. */
const ROWS = [['test'], ['scripts'], ['bench', 'campaigns'], ['harness'], ['src', 'dist']];

const rowOf = (folder: string) => ROWS.findIndex((row) => row.includes(folder));

function wrongImports(path: string, text: string): readonly string[] {
  const [from = ''] = path.split('/');
  return importsOf(text).flatMap(({ specifier, line }) => {
    if (!specifier?.startsWith('.')) return [];
    const [to = ''] = posix.join(posix.dirname(path), specifier).split('/');
    if (to === from || rowOf(to) === -1 || rowOf(to) > rowOf(from)) return [];
    return `${path}:${line}: ${from}/ must not import from ${to}/; move the shared code to harness/`;
  });
}

test('scripts, benchmarks, campaigns and the harness import only from folders below them', () => {
  const paths = ['scripts', 'bench', 'campaigns', 'harness']
    .flatMap((folder) =>
      readdirSync(ROOT + folder, { recursive: true, encoding: 'utf8' }).map(
        (path) => `${folder}/${path.replaceAll('\\', '/')}`,
      ),
    )
    .filter((path) => /\.[cm]?[jt]s$/.test(path) && !path.includes('node_modules'));
  expect(paths).toContain('harness/child-process.mjs');
  expect(paths.flatMap((path) => wrongImports(path, readFileSync(ROOT + path, 'utf8')))).toEqual(
    [],
  );
});

test.each([
  ['harness/a.mjs', '../campaigns/b.mjs', 'harness/ must not import from campaigns/'],
  ['campaigns/a/b.mjs', '../../test/c.ts', 'campaigns/ must not import from test/'],
  ['campaigns/a/b.mjs', '../../scripts/c.mjs', 'campaigns/ must not import from scripts/'],
  ['bench/a/b.mjs', '../../campaigns/c.mjs', 'bench/ must not import from campaigns/'],
])('an import in %s of %s is refused', (path, specifier, message) => {
  expect(wrongImports(path, `import { x } from '${specifier}';`)).toEqual([
    `${path}:1: ${message}; move the shared code to harness/`,
  ]);
});
