/** Environment variables that hide SQLite from a program and its children. */
export const WITHOUT_SQLITE = hiding(['better-sqlite3', 'libsql']);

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
