/** Imports the machines of the manual and the examples, with this checkout's sources. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { machineModule, withSourceImports } from '../../../harness/manual/machine-source.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

export const sourceOf = (path: string) => readFileSync(root + path, 'utf8');

/** Writes the files into a new folder inside the checkout, and returns its path. */
export function folderWith(files: Record<string, string>): string {
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/docs-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(`${folder}/${name}`), { recursive: true });
    writeFileSync(`${folder}/${name}`, text);
  }
  return folder;
}

/** Imports the first of the files. */
export function load(files: Record<string, string>) {
  const entries = Object.entries(files).map(([name, text]) => [name, withSourceImports(text)]);
  return import(`${folderWith(Object.fromEntries(entries))}/${Object.keys(files)[0]}`);
}

/** Imports one machine of a program, without running the code after it. */
export async function machineIn(program: string, name = 'machine') {
  return (await load({ 'machine.ts': machineModule(program, name) })).default;
}

export function replaced(text: string, from: string | RegExp, to: string): string {
  expect(text).toMatch(from);
  return text.replace(from, to);
}
