/** docs/reference/ matches the comments of the source, and has every export. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';
import { COMMANDS_LIMIT_MS } from '../support/terminal.ts';
import { ROOT } from './packed.ts';

const read = (path: string) => readFileSync(`${ROOT}${path}`, 'utf8');

test('the reference is up to date', { timeout: COMMANDS_LIMIT_MS }, async () => {
  const check = new Program(['scripts/reference.mjs', '--check'], { cwd: ROOT });
  onTestFinished(() => check.dispose());
  expect(await check.exit(COMMANDS_LIMIT_MS), check.log).toBe(0);
});

test('the reference has each export, and the code of each error', async () => {
  const errors = read('docs/reference/errors.md');
  const paths = Object.keys(JSON.parse(read('package.json')).exports);
  const missing = [];
  for (const path of paths.filter((each) => !each.endsWith('.json'))) {
    const module = path.replace('.', 'chartmesh');
    const pages = read(`docs/reference/${module.replaceAll('/', '.')}.md`) + errors;
    const headings = pages.replaceAll('\\', '').match(/(?<=^## (?:`abstract` )?)\w+/gm) ?? [];
    const names = Object.keys(await import(module));
    missing.push(...names.filter((name) => !headings.some((heading) => heading === name)));
  }
  expect(missing).toEqual([]);
  expect(errors).toContain('## EntityError\n\n`ENTITY_FAILED`');
});

test('the reference hides internals, and has the text of each hint', () => {
  const pages = read('docs/reference/chartmesh.md') + read('docs/reference/chartmesh.durable.md');
  expect(pages.match(/^#### (?:\\_send|lend|open|getSnapshot)\(/gm)).toBeNull();
  expect(pages).not.toContain('The public surface');
  expect(read('docs/reference/errors.md').match(/^\| `\w+` \| [A-Z_]* \|$/gm)).toBeNull();
});
