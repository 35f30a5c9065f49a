// Builds dist/ for a git dependency, whose clone has no dist/. Package managers also run this after
// an install in a checkout. There it builds only if dist/ is missing, because each command that
// needs a fresh build runs the build itself.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';

const { resolve } = createRequire(import.meta.url);

if (!existsSync(new URL('../dist/index.js', import.meta.url))) {
  const missing = ['typescript/package.json', 'esbuild'].filter((name) => !canResolve(name));
  if (missing.length === 0) await import('./build.mjs');
  // An install without development dependencies must succeed.
  else console.error('dist/ is not built: the development dependencies are not installed');
}

function canResolve(name) {
  try {
    return resolve(name) !== '';
  } catch {
    return false;
  }
}
