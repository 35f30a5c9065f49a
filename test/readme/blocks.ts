/**
 * The code blocks of the pages. A test takes its block from here, with literal arguments:
 * blocks.test.ts looks for these calls, and fails for a block that no test takes.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { type Fence, fences } from './markdown.ts';

const root = new URL('../../', import.meta.url);

export const PAGES = ['', 'docs/', 'docs/guides/', 'docs/recipes/'].flatMap((folder) =>
  readdirSync(new URL(`./${folder}`, root))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}${name}`),
);

export function fencesOf(page: string): readonly Fence[] {
  return fences(readFileSync(new URL(page, root), 'utf8'));
}

/** The only block of the page that contains these words. */
export function blockOf(page: string, words: string): string {
  const [block, ...more] = fencesOf(page).filter(({ code }) => code.includes(words));
  if (block && more.length === 0) return block.code;
  throw new Error(`${page} has ${block ? 'several blocks' : 'no block'} with ${words}`);
}

/** For a test that runs each block in this language, also future blocks. */
export function everyBlockOf(page: string, language: string): readonly string[] {
  const blocks = fencesOf(page).filter((fence) => fence.language === language);
  if (blocks.length === 0) throw new Error(`${page} has no block in ${language}`);
  return blocks.map(({ code }) => code);
}
