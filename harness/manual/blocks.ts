/**
 * The code blocks of the pages. A test takes its block from here, with literal arguments:
 * blocks.test.ts looks for these calls, and fails for a block that no test takes.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { type Fence, fences } from './markdown.ts';

const root = new URL('../../', import.meta.url);

const pagesIn = (folder: string, recursive: boolean) =>
  readdirSync(new URL(`./${folder}`, root), { recursive, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}${name}`);

const MAPS = ['', 'src/', 'src/durable/', 'examples/', 'campaigns/', 'harness/'];

/** The pages at the root, the maps of its folders, and docs/ without the generated reference. */
export const PAGES = [
  ...MAPS.flatMap((folder) => pagesIn(folder, false)),
  ...pagesIn('bench/', true).filter((page) => !page.includes('node_modules')),
  ...pagesIn('docs/', true),
].filter((page) => !page.startsWith('docs/reference/'));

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

/** A block whose first line is `// name.ts` is that file, which other blocks of its page import. */
export function fileNameOf(code: string): string | undefined {
  return /^\s*\/\/ ([\w./[\]-]+\.tsx?)\n/.exec(code)?.[1];
}

/** The blocks by file name. A block without a name is `main.ts`; the last of one name wins. */
export function filesOf(blocks: readonly string[]): Record<string, string> {
  return Object.fromEntries(blocks.map((code) => [fileNameOf(code) ?? 'main.ts', code]));
}
