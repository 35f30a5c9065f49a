// Bundles the simulation into one file, which loads and runs faster than single modules.
import { readFileSync } from 'node:fs';
import { build } from 'esbuild';

/** @returns {Edit} */
export const edit = (file, find, replace) => ({ file, find, replace });

/** Throws unless the text of each edit is in its file exactly once. */
export function check(edits) {
  for (const { file, find } of edits) {
    const times = readFileSync(file, 'utf8').split(find).length - 1;
    if (times !== 1) throw new Error(`${file} has ${times} times, not once: ${find}`);
  }
}

/**
 * @typedef {object} Edit
 * @property {string} file Path from the root of the repository.
 * @property {string} find A text with exactly one match in the file.
 * @property {string} replace
 *
 * @param {string} outfile
 * @param {readonly Edit[]} [edits] Applied to the bundle only. The sources do not change.
 * @param {string} [entry] The program.
 */
export async function bundle(outfile, edits = [], entry = 'test/simulation/worker.ts') {
  check(edits);
  const pending = new Set(edits);
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    target: 'node26',
    logLevel: 'warning',
    plugins: edits.length === 0 ? [] : [editing(edits, pending)],
  });
  for (const { file } of pending) throw new Error(`${file} is not part of the simulation`);
}

function editing(edits, pending) {
  return {
    name: 'edit',
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path }) => {
        const own = edits.filter(({ file }) => path.endsWith(`/${file}`));
        if (own.length === 0) return undefined;
        let contents = readFileSync(path, 'utf8');
        for (const edit of own) {
          contents = contents.replace(edit.find, () => edit.replace);
          pending.delete(edit);
        }
        return { contents, loader: 'ts' };
      });
    },
  };
}
