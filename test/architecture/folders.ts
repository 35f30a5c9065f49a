import { posix } from 'node:path';
import { importsOf } from './imports.ts';

/** One import from a folder of a part to another folder of the same part. */
interface Crossing {
  readonly path: string;
  readonly line: number;
  readonly from: string;
  readonly to: string;
}

/**
 * Imports between the folders of one part, `src/node/view` and `src/node/session` for example, that
 * are on a cycle of folders. Types count. The part's own folder composes the others, so none of
 * them imports from it.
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

/** Files that import themselves through other files. Types count. */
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

/** `src/node` for `src/node/view`; nothing for `src` itself, whose files have rows of their own. */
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
