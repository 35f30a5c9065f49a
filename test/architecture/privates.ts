import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Finding } from './habits.ts';
import { partOf } from './layers.ts';
import { bareCode, lineOf } from './source-text.ts';

const ADVICE =
  'is private to XState: read it in src/xstate/, with the reason and a test in test/xstate/, or use a public function';

/**
 * The fields with a leading underscore in XState's JavaScript. Its type declarations omit most of
 * them.
 */
const FIELDS = namesIn(/\._([a-z]\w*)/gi, '.development.esm.js').map((name) => `_${name}`);
/**
 * The members that XState declares as `private`. TypeScript already forbids access to them with dot
 * notation.
 */
const MEMBERS = namesIn(/\bprivate (?:readonly )?([a-z]\w*)/g, '.d.ts');

function namesIn(pattern: RegExp, ending: string): readonly string[] {
  const root = fileURLToPath(new URL('../../node_modules/xstate/dist/', import.meta.url));
  const paths = readdirSync(root, { recursive: true, encoding: 'utf8' });
  const texts = paths
    .filter((path) => path.endsWith(ending))
    .map((path) => readFileSync(root + path, 'utf8'));
  const names = texts.flatMap((text) => [...text.matchAll(pattern)].map(([, name = '']) => name));
  if (names.length === 0) throw new Error(`no private names in the ${ending} files of XState`);
  return [...new Set(names)];
}

const FIELD = FIELDS.join('|');
const READS = [
  // actor._parent, and const { _parent } = actor
  new RegExp(String.raw`(?<=\.)(?:${FIELD})\b|(?<=[{,]\s*)(?:${FIELD})(?=\s*[,:}])`, 'g'),
];
const NAMED = [
  new RegExp(`(?<=')(?:${FIELD})(?=')`, 'g'),
  new RegExp(String.raw`(?<=(?:Reflect\.\w+\([^;]*,\s*|\w\[)')(?:${MEMBERS.join('|')})(?=')`, 'g'),
];

/** Finds where a file reads private members of XState, which may change without notice. */
export function privateProblems(path: string, text: string): readonly Finding[] {
  if (partOf(path) === 'xstate') return [];
  const bare = bareCode(text);
  const reads = READS.flatMap((pattern) => [...bare.matchAll(pattern)]);
  // Searches the original text, because `bare` lacks the contents of strings. A match counts only
  // if `bare` still has its opening quote, which excludes matches in comments.
  const named = NAMED.flatMap((pattern) => [...text.matchAll(pattern)]).filter(
    ({ index }) => bare[index - 1] === "'",
  );
  return [...reads, ...named].map(({ 0: name, index }) => ({
    line: lineOf(text, index),
    text: `\`${name}\` ${ADVICE}`,
  }));
}
