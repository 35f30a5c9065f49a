import { posix } from 'node:path';
import { importsOf } from './imports.ts';
import { partOf } from './layers.ts';

/**
 * The folders of `test/` without a counterpart in `src/`. They contain tests that span several
 * modules, or shared helpers and fixtures.
 */
const OWN_FOLDERS = [
  ...[
    'architecture',
    'campaigns',
    'compatibility',
    'contexts',
    'contract',
    'examples',
    'manual',
    'package',
  ],
  ...['processes', 'seeds', 'simulation', 'support', 'types'],
  ...['durable/entities', 'durable/executor/machines', 'durable/store/format-1'],
  'durable/store/format-2',
  'durable/store/format-3',
  'durable/store/format-4',
  'durable/store/jobs-1',
  'durable/store/outputs-1',
  'durable/store/values-1',
];

/**
 * Finds where the tests do not mirror the sources. Takes the path and text of each test file, and
 * the paths of all sources.
 */
export function mirrorProblems(
  tests: ReadonlyMap<string, string>,
  sources: readonly string[],
): readonly string[] {
  const folders = new Set(sources.flatMap((path) => ancestors(posix.dirname(path))));
  return [...tests].flatMap(([path, text]) => {
    const folder = posix.dirname(path).replace(/^test/, 'src');
    if (OWN_FOLDERS.some((own) => `${folder}/`.startsWith(`src/${own}/`))) return [];
    if (!folders.has(folder)) {
      return `${path}: there is no ${folder}: move it, or name its folder in test/architecture/mirror.ts`;
    }
    const homes = sources
      .filter((source) => nameOf(source) === nameOf(path) && isTestOf(path, text, source))
      .map((source) => posix.dirname(source));
    if (homes.length === 0 || homes.includes(folder)) return [];
    return `${path}: the source of that name lies in ${homes.join(' and ')}: move the test to the same folder of test/, or rename it`;
  });
}

function ancestors(folder: string): readonly string[] {
  return folder === '.' ? [] : [folder, ...ancestors(posix.dirname(folder))];
}

function nameOf(path: string): string {
  return posix.basename(path).replace(/(?:\.integration)?(?:\.test)?\.tsx?$/, '');
}

/**
 * Whether `test` is the test of `source`, which has the same file name. Different top-level folders
 * may use one name for different things, so a test in another top-level folder counts only if it
 * imports the source.
 */
function isTestOf(test: string, text: string, source: string): boolean {
  if (!test.endsWith('.test.ts')) return false;
  if (partOf(test.replace(/^test/, 'src')) === partOf(source)) return true;
  return importsOf(text).some(
    ({ specifier }) => posix.join(posix.dirname(test), specifier ?? '') === source,
  );
}
