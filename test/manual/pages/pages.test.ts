import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { blockOf, fencesOf, PAGES } from '../../../harness/manual/blocks.ts';
import {
  anchors,
  backticked,
  localLinks,
  section,
  tableRows,
} from '../../../harness/manual/markdown.ts';
import { omittedPages } from '../../../scripts/site/sidebar.mjs';
import { FIXED } from '../../../src/limits.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const read = (path: string) => readFileSync(join(root, path), 'utf8');
const { scripts, version } = packageFile();

describe.each(PAGES)('the page %s', (page) => {
  test('links to files and headings that exist', () => {
    const dead = localLinks(read(page)).filter(({ path, anchor }) => {
      const target = path === '' ? page : join(dirname(page), path);
      if (!existsSync(join(root, target))) return true;
      return anchor !== '' && !anchors(read(target)).includes(anchor);
    });
    expect(dead).toEqual([]);
  });

  // The formatter turns a wrapped line that begins with a plus or a minus into a list item.
  test('has no bullet list that begins in the middle of a sentence', () => {
    const text = read(page).replace(/^```[\s\S]*?^```$/gm, '');
    expect(text.match(/^(?![#|]).*[^.:\n]\n\n- .*$/gm)).toBeNull();
  });

  test('names only npm scripts that exist', () => {
    const named = [...read(page).matchAll(/npm run ([\w:]+)/g)].map((match) => match[1] ?? '');
    expect(named.filter((name) => !(name in scripts))).toEqual([]);
  });

  test('names files of the project that exist', () => {
    const paths = backticked(read(page)).filter((text) =>
      /^(?:src|test|examples|docs|scripts|bench|campaigns|harness)\/[\w./-]*$/.test(text),
    );
    expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });
});

test('docs/README.md lists every page of the manual', () => {
  expect(omittedPages(), 'list the page in docs/README.md').toEqual([]);
});

test('the layers in ARCHITECTURE.md include every folder of src/, and its drawing agrees with its table', () => {
  const drawn = blockOf('ARCHITECTURE.md', '-> actors ->');
  const layers = drawn.split(/->|,|[{}\s]/).filter((word) => word !== '');
  const present = readdirSync(join(root, 'src'))
    .filter((name) => name !== 'README.md')
    .map((name) => name.replace(/\.ts$/, ''));
  expect(present.filter((name) => !layers.includes(name))).toEqual([]);

  const described = tableRows(section(read('ARCHITECTURE.md'), 'Layers')).flatMap(([folder = '']) =>
    backticked(folder).map((name) => name.replace(/\.ts$|\/$/, '')),
  );
  expect([...described, 'index'].sort()).toEqual([...layers].sort());
});

test('ARCHITECTURE.md names folders, files and classes that exist', () => {
  const page = read('ARCHITECTURE.md');
  const paths = ['Sub-folders', 'Files that are hard to find'].flatMap((heading) =>
    tableRows(section(page, heading)).flatMap((cells) => backticked(cells.join(' '))),
  );
  const files = paths.filter((path) => path.includes('/'));
  expect(files.length).toBeGreaterThan(20);
  expect(files.filter((path) => !existsSync(join(root, 'src', path)))).toEqual([]);

  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' });
  const text = sources.filter((name) => name.endsWith('.ts')).map((name) => read(`src/${name}`));
  const declared = [...text.join().matchAll(/\b(?:class|interface|const) (\w+)/g)];
  const known = new Set(declared.map(([, name]) => name));
  const entities = read('src/durable/README.md');
  const diagrams = fencesOf('ARCHITECTURE.md')
    .map(({ code }) => code)
    .join();
  const named = [
    ...backticked(page + entities).filter((code) => /^[A-Z][a-z]+[A-Za-z]*$/.test(code)),
    ...(diagrams.match(/\b(?:[A-Z][a-z]+){2,}\b/g) ?? []),
  ];
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((name) => !known.has(name))).toEqual([]);
});

test('the map of entities lists each sub-folder of src/durable/', () => {
  const rows = tableRows(section(read('src/durable/README.md'), 'Sub-folders'));
  const folders = readdirSync(join(root, 'src/durable'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => `${name}/`);
  expect(rows.flatMap(([folder = '']) => backticked(folder)).sort()).toEqual(folders.sort());
});

test('SECURITY.md says how much a node reads before authentication', () => {
  const bytes = FIXED.maxPreAuthFrameBytes.toLocaleString('en');
  expect(read('SECURITY.md').replace(/\s+/g, ' ')).toContain(`at most ${bytes} bytes each`);
});

test('CHANGELOG.md begins with the version of the package, or with unreleased changes', () => {
  const [, newest] = /^## \[(.*)\]/m.exec(read('CHANGELOG.md')) ?? [];
  expect([version, 'Unreleased']).toContain(newest);
});

test('CHANGELOG.md dates each release, and has only the sections of Keep a Changelog', () => {
  const headings = read('CHANGELOG.md').match(/^###? .*/gm) ?? [];
  const release = /^## \[(Unreleased\]|\d+\.\d+\.\d+\] - \d{4}-\d\d-\d\d)$/;
  const section = /^### (Added|Changed|Deprecated|Removed|Fixed|Security)$/;
  expect(headings).toContain('## [0.7.0] - 2027-01-01');
  expect(headings.filter((line) => !release.test(line) && !section.test(line))).toEqual([]);
});

function packageFile(): { readonly scripts: object; readonly version: string } {
  const parsed: unknown = JSON.parse(read('package.json'));
  const scripts: unknown = Reflect.get(Object(parsed), 'scripts');
  const version: unknown = Reflect.get(Object(parsed), 'version');
  return { scripts: Object(scripts), version: String(version) };
}
