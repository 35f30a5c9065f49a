import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { backticked, localLinks, section } from '../../../harness/manual/markdown.ts';
import { bareCode } from '../../architecture/source-text.ts';

const src = fileURLToPath(new URL('../../../src', import.meta.url));
const map = readFileSync(join(src, 'README.md'), 'utf8');
const PARTS = ['Cluster', 'Keyed requests and rooms', 'Entities', 'Browser', 'Tools'];

const foldersOf = (part: string) =>
  backticked(section(map, part)).filter((code) => code.endsWith('/'));

test('src/README.md lists each folder of src/ in exactly one section', () => {
  const listed = PARTS.flatMap(foldersOf);
  const folders = readdirSync(src, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => `${name}/`);
  expect(listed.filter((folder) => folders.includes(folder)).sort()).toEqual(folders.sort());
});

test.each(PARTS)(
  'the section %s of src/README.md links only to existing files of its own folders',
  (part) => {
    const paths = localLinks(section(map, part)).map(({ path }) => path);
    const isOfPart = (path: string) =>
      !path.includes('/') || foldersOf(part).some((folder) => path.startsWith(folder));
    expect(paths).not.toEqual([]);
    expect(paths.filter((path) => !existsSync(join(src, path)) || !isOfPart(path))).toEqual([]);
  },
);

test('the folders that run a node use no promises, as ARCHITECTURE.md says', () => {
  const folders = ['node', 'machines', 'membership', 'wire', 'codec', 'transport', 'inspect'];
  const files = folders
    .flatMap((folder) =>
      readdirSync(join(src, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => path.endsWith('.ts'));
  const usesPromises = (path: string) =>
    /\b(?:Promise|async|await)\b|\.then\(/.test(bareCode(readFileSync(join(src, path), 'utf8')));
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter(usesPromises)).toEqual([]);
});
