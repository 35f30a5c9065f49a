/** Compiles the examples of pages and doc comments against the declarations of the build. */
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { fileNameOf } from '../../../harness/manual/blocks.ts';
import { type Fence, fences } from '../../../harness/manual/markdown.ts';
import { Program } from '../../support/program.ts';
import { folderWith } from './load-source.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** Blocks that may import each other, and the file that shows them. */
export interface Examples {
  readonly path: string;
  readonly blocks: readonly Fence[];
}

/** The project's strict options. An example may have unused names, and may run in a browser. */
const TSCONFIG = JSON.stringify({
  extends: `${root}tsconfig.json`,
  compilerOptions: {
    paths: {},
    lib: ['es2023', 'esnext.disposable', 'dom'],
    jsx: 'react-jsx',
    moduleDetection: 'force',
    noUnusedLocals: false,
    noUnusedParameters: false,
  },
  include: ['.'],
  exclude: [],
});

const isTypeScript = ({ language }: Fence) => /^(?:tsx?|typescript)$/.test(language);

export function examplesOfPage(path: string, text: string): Examples {
  return { path, blocks: fences(text).filter(isTypeScript) };
}

/** Each `@example` of a source file. Without a fence, all its text is TypeScript, as in editors. */
export function examplesOfSource(path: string, source: string): readonly Examples[] {
  const tags = source.matchAll(/(?<=\* )@example\b(.*?)(?=^ *\* @\w|\*\/)/gms);
  return [...tags].map(({ index, 1: comment = '' }) => {
    const line = source.slice(0, index).split('\n').length;
    const text = comment.replace(/^ *\* ?/gm, '');
    const fenced = fences(text).map((fence) => ({ ...fence, line: line + fence.line - 1 }));
    const bare = { line: line - 1, language: 'ts', code: text };
    return { path, blocks: fenced.length > 0 ? fenced.filter(isTypeScript) : [bare] };
  });
}

/**
 * A page may show a file again after a change. Each such block begins a new version of the page's
 * folder, which keeps the other named files.
 */
function versionsOf(blocks: readonly Fence[]): readonly Map<string, Fence>[] {
  let files = new Map<string, Fence>();
  const versions = [files];
  for (const block of blocks) {
    const name =
      fileNameOf(block.code) ?? `${block.line}.${block.language === 'tsx' ? 'tsx' : 'ts'}`;
    if (files.has(name)) {
      files = new Map([...files].filter(([, { code }]) => fileNameOf(code)));
      versions.push(files);
    }
    files.set(name, block);
  }
  return versions;
}

/**
 * Compiles the examples, and returns each error as `path:line: message`. A page with
 * `declare module` is compiled by itself, because its declarations would apply to all other pages.
 */
export async function typeErrors(all: readonly Examples[]): Promise<readonly string[]> {
  const augments = ({ blocks }: Examples) =>
    blocks.some(({ code }) => /^declare module/m.test(code));
  const errors = [...(await errorsOfRun(all.filter((examples) => !augments(examples))))];
  for (const examples of all.filter(augments)) errors.push(...(await errorsOfRun([examples])));
  return errors;
}

async function errorsOfRun(all: readonly Examples[]): Promise<readonly string[]> {
  const files = new Map<string, Fence & { path: string }>(
    all
      .flatMap(({ path, blocks }) => versionsOf(blocks).map((version) => ({ path, version })))
      .flatMap(({ path, version }, folder) =>
        [...version].map(([name, block]) => [`${folder}/${name}`, { path, ...block }] as const),
      ),
  );
  const sources = Object.fromEntries([...files].map(([name, { code }]) => [name, code]));
  const cwd = folderWith({ ...sources, 'tsconfig.json': TSCONFIG });
  const tsc = new Program([`${root}node_modules/typescript/bin/tsc`, '--pretty', 'false'], { cwd });
  onTestFinished(() => tsc.dispose());
  if ((await tsc.exit(300_000)) === 0) return [];
  const errors = `${tsc.stdout}${tsc.stderr}`.trim().split(/\n(?=\S)/);
  const located = errors.map((error) =>
    error.replace(/^(.+?)\((\d+),\d+\): error/, (whole, name: string, line: string) => {
      const block = files.get(name);
      return block ? `${block.path}:${block.line + Number(line)}:` : whole;
    }),
  );
  return [...new Set(located)];
}
