/** The doc comments of a source file, for tests of the commands and figures in them. */
import { fences } from '../../../harness/manual/markdown.ts';
import { sourceOf } from './load-source.ts';

/** The Markdown of all doc comments of the file. */
export function commentsOf(path: string): string {
  const comments = sourceOf(path).match(/(?<=\/\*\*).*?(?=\*\/)/gs) ?? [];
  return comments.join('\n').replace(/^ *\* ?/gm, '');
}

/**
 * Returns the code block in the doc comments of the file that contains `words`. Throws unless there
 * is exactly one.
 */
export function blockInComments(path: string, words: string): string {
  const [block, ...more] = fences(commentsOf(path)).filter(({ code }) => code.includes(words));
  if (block && more.length === 0) return block.code;
  throw new Error(`${path} has ${block ? 'several blocks' : 'no block'} with ${words}`);
}
