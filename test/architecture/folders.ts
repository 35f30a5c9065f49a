import { posix } from 'node:path';
import { importsOf } from './imports.ts';

/** One import between two folders within the same part (top-level folder) of `src/`. */
interface Crossing {
  readonly path: string;
  readonly line: number;
  readonly from: string;
  readonly to: string;
}

/**
 * Reports import cycles between the folders of one part (top-level folder) of `src/`, such as
 * `src/node/view` and `src/node/session`. Imports of types count too. The files directly in
 * `src/node` compose its subfolders, so no subfolder may import from them.
 */
export function circleProblems(files: ReadonlyMap<string, string>): readonly string[] {
  const crossings = [...files].flatMap(([path, text]) => crossingsOf(path, text));
  const targets = new Map<string, Set<string>>();
  for (const { from, to } of crossings) {
    targets.set(from, (targets.get(from) ?? new Set()).add(to));
  }
  return crossings
    .filter(({ from, to }) => isReached(from, to, targets))
    .map(
      ({ path, line, from, to }) =>
        `${path}:${line}: ${from} imports ${to}, which leads back to ${from}: move the shared value into the folder that is imported, or pass it in`,
    );
}

/** Reports files that import themselves through other files. Imports of types count too. */
export function fileCircleProblems(files: ReadonlyMap<string, string>): readonly string[] {
  const targets = new Map(
    [...files].map(([path, text]) => [path, new Set(filesImported(path, text))]),
  );
  return [...targets].flatMap(([path, imported]) =>
    [...imported]
      // `circleProblems` and the layers report a cycle through several folders.
      .filter((to) => posix.dirname(to) === posix.dirname(path) && isReached(path, to, targets))
      .map(
        (to) =>
          `${path}: imports ${to}, which leads back here: name the members that one of the two needs, or move the shared type`,
      ),
  );
}

function filesImported(path: string, text: string): readonly string[] {
  return importsOf(text).flatMap(({ specifier }) =>
    specifier?.startsWith('.') ? posix.join(posix.dirname(path), specifier) : [],
  );
}

function crossingsOf(path: string, text: string): readonly Crossing[] {
  const from = posix.dirname(path);
  return importsOf(text).flatMap(({ specifier, line }) => {
    if (!specifier?.startsWith('.')) return [];
    const to = posix.dirname(posix.join(from, specifier));
    return from !== to && partOf(from) === partOf(to) ? [{ path, line, from, to }] : [];
  });
}

/**
 * Returns the top-level folder, such as `node` for `src/node/view`. Returns null for `src` itself,
 * whose files are checked by the table in layers.ts.
 */
function partOf(folder: string): string | null {
  const [, part] = folder.split('/');
  return part ?? null;
}

function isReached(
  folder: string,
  start: string,
  targets: ReadonlyMap<string, ReadonlySet<string>>,
): boolean {
  const seen = new Set([start]);
  for (const each of seen) for (const next of targets.get(each) ?? []) seen.add(next);
  return seen.has(folder);
}
