/** `scripts/browsers.mjs` must be able to fail. The gate runs it on the real entries. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');

/** Checks an entry that imports each of the modules. */
function check(modules: Record<string, string>) {
  mkdirSync(join(root, '.tmp'), { recursive: true });
  using folder = mkdtempDisposableSync(join(root, '.tmp/planted-'));
  const entry = Object.keys(modules).map((name) => `import './${name}.ts';`);
  for (const [name, code] of Object.entries({ ...modules, entry: entry.join('\n') })) {
    writeFileSync(join(folder.path, `${name}.ts`), `${code}\nexport {};`);
  }
  const command = [join(root, 'scripts/browsers.mjs'), join(folder.path, 'entry.ts')];
  return spawnSync(process.execPath, command, { encoding: 'utf8' });
}

test('the check for browsers names each imported module with newer syntax or a newer API, and no other', () => {
  const { status, stderr } = check({
    allowed: 'export class A { #a = [1].at(-1) ?? Object.hasOwn({}, "a"); b = this.#a; }',
    array: '[1].toReversed();',
    block: 'export class A { static { A.name; } }',
    buffer: 'Buffer.from("a");',
    lookbehind: 'export const a = /(?<=a)b/;',
    reference: '/// <reference lib="esnext.disposable" />\nSymbol.asyncDispose;',
    response: 'export const a = (response: Response) => response.bytes();',
    segmenter: 'new Intl.Segmenter();',
    signal: 'AbortSignal.any([]);',
    using: '{ using _ = null; }',
  });
  const named = new Set(stderr.match(/\w+(?=\.ts[(:])/g));
  expect([...named].sort().join(' ')).toBe(
    'array block buffer lookbehind reference response segmenter signal using',
  );
  expect(status).toBe(1);
});

test('the check for browsers fails for an import of a module of Node.js', () => {
  const { status, stderr } = check({ node: 'import "node:util";' });
  expect(stderr).toContain('Could not resolve "node:util"');
  expect(status).toBe(1);
});
