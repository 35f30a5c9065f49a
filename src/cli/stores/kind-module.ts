/** Finds the kinds that a module of the user exports. */

import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type AnyKind, isKind } from '../../durable/kind.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { ClusterError, preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { UsageError } from '../terminal/failures.ts';

class ModuleError extends ClusterError {
  readonly code = 'MODULE_FAILED';
  readonly hint: string;

  constructor(path: string, cause: unknown, hint: string) {
    super(`${preview(path)} cannot be imported`, { cause });
    this.hint = hint;
  }
}

/**
 * Imports the module, and returns the kinds that it exports, including those inside lists and
 * objects. With `names`, returns only those kinds.
 *
 * @throws UsageError, ModuleError
 */
export async function kindsIn(given: string, names?: readonly string[]): Promise<AnyKind[]> {
  const path = resolve(given);
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) {
    throw new UsageError(
      `there is no file ${preview(path)}: MODULE must be a file that exports kinds from defineKind()`,
    );
  }
  const kinds = kindsBelow(await imported(path));
  if (kinds.length === 0)
    throw new UsageError(`${preview(given)} exports no kind from defineKind()`);
  const twice = kinds.find(({ name }, at) => kinds.findIndex((each) => each.name === name) < at);
  if (twice) throw new UsageError(`${preview(given)} exports two kinds named '${twice.name}'`);
  const exported = kinds.map(({ name }) => name);
  const unknown = unknownName(names ?? [], exported, 'kind');
  if (unknown !== null) throw new UsageError(`--kind: ${unknown}`);
  return kinds.filter(({ name }) => names?.includes(name) ?? true);
}

/**
 * Bounds the search through the exports, because getters may return new objects forever. No real
 * module nests its kinds this deeply.
 */
const MAX_DEPTH = 16;

function kindsBelow(module: unknown): readonly AnyKind[] {
  const seen = new Set<unknown>();
  const search = (value: unknown, depth: number): readonly AnyKind[] => {
    if (seen.has(value) || depth > MAX_DEPTH) return [];
    seen.add(value);
    if (isKind(value)) return [value];
    const isList = Array.isArray(value) || value instanceof Set || value instanceof Map;
    const fields = fieldsOf(value);
    // An instance of a class, such as a connection pool, is searched only if it is exported
    // directly.
    const isOpen = depth <= 1 || [null, Object.prototype].includes(Object.getPrototypeOf(fields));
    const parts = isList ? [...value.values()] : Object.values(isOpen ? fields : {});
    return parts.flatMap((part) => search(part, depth + 1));
  };
  return search(module, 0);
}

async function imported(path: string): Promise<unknown> {
  const isTypeScript = /\.[cm]?tsx?$/.test(path);
  const tsx = isTypeScript ? tsxFor(path) : null;
  try {
    // Use tsx if the project has it, because its modules may rely on features that Node.js lacks,
    // such as `paths`.
    if (tsx !== null) await import(tsx);
    return await import(pathToFileURL(path).href);
  } catch (cause) {
    const hint =
      isTypeScript && tsx === null
        ? 'If this version of Node.js cannot run the TypeScript file, install tsx in the project: npm install -D tsx'
        : 'See the cause. The module should only define kinds, and start nothing.';
    throw new ModuleError(path, cause, hint);
  }
}

/** The URL of the project's tsx, whose import registers its loader; null without one. */
function tsxFor(path: string): string | null {
  try {
    return pathToFileURL(createRequire(path).resolve('tsx')).href;
  } catch {
    return null;
  }
}
