/** Hides SQLite from a program and its children: that of Node.js, and the packages. */
const RESOLVE = `export function resolve(name, context, next) {
  if (name === 'better-sqlite3' || name === 'libsql') throw new Error('hidden');
  return next(name, context);
}`;

const PROGRAM = `import { register } from 'node:module';
process.getBuiltinModule = undefined;
register(${JSON.stringify(moduleOf(RESOLVE))});`;

/** Variables of the environment. */
export const WITHOUT_SQLITE = { NODE_OPTIONS: `--import=${moduleOf(PROGRAM)}` };

function moduleOf(code: string): string {
  return `data:text/javascript,${encodeURIComponent(code)}`;
}
