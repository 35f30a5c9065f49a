/** Checks the page of the manual that maps the names of the three libraries to ours. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../../harness/manual/blocks.ts';
import { backticked, section, tableRows } from '../../harness/manual/markdown.ts';
import * as chartmesh from '../../src/index.ts';
import * as sharding from '../../src/sharding/index.ts';
import { createProject } from './support/project.ts';

const page = readFileSync(new URL('../../docs/start/coming-from.md', import.meta.url), 'utf8');

test('docs/start/coming-from.md shows code that compiles and runs', () => {
  const project = createProject();
  onTestFinished(() => project.remove());
  project.write('package.json', JSON.stringify({ name: 'program', type: 'module' }));
  const blocks = everyBlockOf('docs/start/coming-from.md', 'ts');
  blocks.forEach((code, index) => {
    project.write(`block-${index}.ts`, code);
  });
  expect(project.compile()).toEqual([]);
  // The compiler drops unused imports, so Node.js gets the blocks as they are.
  for (const input of blocks) {
    execFileSync(process.execPath, ['--input-type=module'], { cwd: project.folder, input });
  }
});

/** The code in the second column of a table. The first column describes the other library. */
const ours = (heading: string) =>
  tableRows(section(page, heading)).flatMap(([, text = '']) => backticked(text));

test('docs/start/coming-from.md names only classes that exist', () => {
  const named = ['noex', 'distribute', 'clstr-go'].flatMap(ours);
  const errors = named.filter((name) => name.endsWith('Error'));
  expect(errors.length).toBeGreaterThan(8);
  const exported = { ...chartmesh, ...sharding };
  expect(errors.filter((name) => !(name in exported))).toEqual([]);
});

test('docs/start/coming-from.md names only calls that exist', () => {
  const called = (heading: string) =>
    ours(heading).flatMap((code) => /^(\w+)(?:<.*>)?\(/.exec(code)?.[1] ?? []);
  const [ofCluster, ofSharding] = [called('distribute'), called('clstr-go')];
  expect([ofCluster.length > 5, ofSharding.length > 5]).toEqual([true, true]);
  expect(ofCluster.filter((name) => !(name in chartmesh.Cluster))).toEqual([]);
  expect(ofSharding.filter((name) => !(name in sharding))).toEqual([]);
});
