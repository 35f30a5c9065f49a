import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { blockOf, everyBlockOf, fencesOf, filesOf, PAGES } from '../../../harness/manual/blocks.ts';
import { fences } from '../../../harness/manual/markdown.ts';
import { runFiles } from './run-program.ts';

const folder = new URL('../../', import.meta.url);
const CALL = /\b(blockOf|everyBlockOf)\(\s*'([^']+)',\s*(['"])(.+?)\3/g;

test('every code block of every page of the manual is used by some test', () => {
  const calls = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .flatMap((name) => [...readFileSync(new URL(name, folder), 'utf8').matchAll(CALL)]);
  const taken = calls.flatMap(([, call, page = '', , argument = '']) => {
    const blocks = call === 'blockOf' ? [blockOf(page, argument)] : everyBlockOf(page, argument);
    return blocks.map((code) => `${page} ${code}`);
  });
  const left = PAGES.flatMap((page) =>
    fencesOf(page)
      .filter(({ code }) => !taken.includes(`${page} ${code}`))
      .map(({ line }) => `${page}:${line}`),
  );
  expect(taken.length).toBeGreaterThan(30);
  expect(left, 'run the block in a test, which takes it with `blockOf`').toEqual([]);
});

test('`fences` finds code blocks with plain, indented, tilde and four-backtick fences', () => {
  const page = [
    ...['```', 'plain', '```'],
    ...['- in a list', '  ```sh title="a"', '  indented', '  ```'],
    ...['~~~js', 'waves', '~~~'],
    ...['````md', '```', '````'],
  ];
  expect(fences(page.join('\n'))).toEqual([
    { line: 1, language: '', code: 'plain\n' },
    { line: 5, language: 'sh', code: '  indented\n' },
    { line: 8, language: 'js', code: 'waves\n' },
    { line: 11, language: 'md', code: '```\n' },
  ]);
});

test('the blocks of a page run as files that import each other', async () => {
  const files = filesOf([
    '// lib/price.ts\nexport const price: number = 1;\n',
    '// lib/price.ts\nexport const price: number = 2;\n',
    "import { price } from './lib/price.ts';\nconsole.log('%s', price * 3);\n",
  ]);
  const program = runFiles(files);
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe('6\n');
});
