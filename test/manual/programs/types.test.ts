/** The TypeScript of the manual and of each `@example` compiles strictly. Build first. */
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { PAGES } from '../../../harness/manual/blocks.ts';
import { examplesOfPage, examplesOfSource, typeErrors } from './compile-examples.ts';
import { sourceOf } from './load-source.ts';

/** These pages need their framework's packages, so other tests compile them in real projects. */
const IN_FRAMEWORKS = [
  'docs/guides/nestjs.md',
  'docs/guides/next.md',
  'docs/recipes/agent.md',
  'docs/recipes/answers.md',
];

/** The hand-written parts of the reference. */
const RULES = 'scripts/reference/rules';

/** Modules of an example that its page imports without showing them. */
const IMPORTED: Record<string, string> = {
  'docs/cluster/rooms.md': 'examples/rooms/parts.tsx',
  'docs/cluster/streams.md': 'examples/services/node.ts',
  'docs/entities/workers.md': 'examples/workers/media.ts',
};

function textOf(page: string): string {
  const path = IMPORTED[page];
  const block = path ? ['```ts', `// ${basename(path)}`, sourceOf(path), '```'] : [];
  return [sourceOf(page), ...block].join('\n');
}

const WRONG_PAGE = [
  ...['```ts', '// price.ts', 'export const price = 1;', '```'],
  ...['```ts', '// bill.ts', "import { price } from './price.ts';", 'price.toFixed();', '```'],
  ...['```ts', '// price.ts', "export const price = '1';", '```'],
];

const WRONG_SOURCE = [
  ...['/**', ' * @example', ' * ```ts', ' * const twice = (n) => n * 2;', ' * ```'],
  ...[' * @example', " * import { missing } from 'chartmesh';", ' */'],
];

test('each example of the manual and the doc comments compiles, and deliberate errors are reported with their lines', {
  timeout: 300_000,
}, async () => {
  const pages = PAGES.filter((page) => !IN_FRAMEWORKS.includes(page));
  const sources = readdirSync(new URL('../../../src', import.meta.url), { recursive: true })
    .map((name) => `src/${name}`)
    .filter((path) => path.endsWith('.ts'));
  const rules = readdirSync(new URL(`../../../${RULES}`, import.meta.url)).map(
    (name) => `${RULES}/${name}`,
  );
  const errors = await typeErrors([
    ...rules.map((path) => examplesOfPage(path, sourceOf(path))),
    ...pages.map((page) => examplesOfPage(page, textOf(page))),
    ...sources.flatMap((path) => examplesOfSource(path, sourceOf(path))),
    examplesOfPage('wrong.md', WRONG_PAGE.join('\n')),
    ...examplesOfSource('wrong.ts', WRONG_SOURCE.join('\n')),
  ]);
  expect(errors.filter((error) => !error.startsWith('wrong.')).join('\n')).toBe('');
  expect(errors.map((error) => /^\S+ TS\d+/.exec(error)?.[0]).sort()).toEqual([
    'wrong.md:8: TS2551',
    'wrong.ts:4: TS7006',
    'wrong.ts:7: TS2305',
  ]);
});
