/** Environment variables that hide SQLite from a program and its children. */
export const WITHOUT_SQLITE = hiding(['better-sqlite3', 'libsql']);

/**
 * Environment variables that leave only the package libsql, as after `npm install` on Node.js 20.
 */
export const ONLY_LIBSQL = hiding(['better-sqlite3']);

/** Hides the SQLite of Node.js, and these packages. */
function hiding(packages: readonly string[]) {
  const resolve = `export function resolve(name, context, next) {
    if (${JSON.stringify(packages)}.includes(name)) throw new Error('hidden');
    return next(name, context);
  }`;
  const program = `import { register } from 'node:module';
    process.getBuiltinModule = undefined;
    register(${JSON.stringify(moduleOf(resolve))});`;
  return { NODE_OPTIONS: `--import=${moduleOf(program)}` };
}

function moduleOf(code: string): string {
  return `data:text/javascript,${encodeURIComponent(code)}`;
}
