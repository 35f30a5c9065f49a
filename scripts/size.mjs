// Prints the lines of each folder of src/ and the words of the manual, in the last release and in
// the current commit.
import { execFileSync } from 'node:child_process';
import { COMMITS, RELEASES } from '../harness/release.mjs';

const last = RELEASES.at(-1);
const before = sizesOf(COMMITS[last]);
const now = sizesOf('HEAD');
const parts = [...new Set([...before.keys(), ...now.keys()])].sort();
console.table(
  Object.fromEntries(
    parts.map((part) => {
      const [old, current] = [before.get(part) ?? 0, now.get(part) ?? 0];
      return [part, { [last]: old, HEAD: current, change: current - old }];
    }),
  ),
);

function sizesOf(commit) {
  const sizes = new Map();
  const add = (part, count) => sizes.set(part, (sizes.get(part) ?? 0) + count);
  for (const line of grep('-c', '', commit, '--', 'src')) {
    const [, path, count] = line.split(':');
    add(`lines of ${/^src\/[^/]+\//.exec(path)?.[0] ?? 'src/*.*'}`, Number(count));
    add('lines, total', Number(count));
  }
  const wordsIn = (...paths) =>
    grep('-h', '', commit, '--', ...paths)
      .join(' ')
      .match(/\S+/g).length;
  add('words of docs/reference/', wordsIn('docs/reference/*.md'));
  add('words of the rest of docs/', wordsIn('docs/*.md', ':!docs/reference'));
  add('words, total', wordsIn('docs/*.md'));
  return sizes;
}

/** The lines that `git grep` prints. It skips binary files. */
function grep(...args) {
  const options = { cwd: new URL('..', import.meta.url), encoding: 'utf8', maxBuffer: 2 ** 28 };
  return execFileSync('git', ['grep', '-I', ...args], options)
    .trimEnd()
    .split('\n');
}
