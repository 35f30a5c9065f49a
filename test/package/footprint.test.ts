import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Observable, Subject } from 'rxjs';
import { expect, test } from 'vitest';
import { createCluster } from '../../src/index.ts';

const ENTRY = fileURLToPath(new URL('../../dist/index.js', import.meta.url));
/** CommonJS files of other packages. */
const LIST_LOADED = `
  import { createRequire } from 'node:module';
  await import(process.argv[1]);
  console.log(Object.keys(createRequire(import.meta.url).cache).join('\\n'));
`;

const LIST_BUILT_IN = `
  await import(process.argv[1]);
  console.log(process.moduleLoadList.join('\\n'));
`;

/** The lines of a program that imports the package. */
function linesOf(program: string): string[] {
  const args = ['--input-type=module', '-e', program, ENTRY];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split('\n');
}

test('loading the package loads the few files of rxjs it uses, and no native addon', () => {
  const loaded = linesOf(LIST_LOADED);
  const ofRxjs = loaded.filter((path) => path.includes('/rxjs/'));
  expect(ofRxjs.length).toBeGreaterThan(5);
  expect(ofRxjs.length).toBeLessThan(40);
  expect(loaded.filter((path) => path.endsWith('.node'))).toEqual([]);
});

test('loading the package does not load node:tls', () => {
  const loaded = linesOf(LIST_BUILT_IN);
  expect(loaded).toContain('NativeModule net');
  expect(loaded).not.toContain('NativeModule tls');
});

test.each([
  ['index.js', 3],
  ['sharding/index.js', 5],
  ['telemetry/index.js', 1],
])('%s loads %i more files of the package', (entry, count) => {
  const code = readFileSync(join(ENTRY, '..', entry), 'utf8');
  expect(new Set(code.match(/chunk-\w+\.js/g)).size).toBe(count);
});

// The files of a dependency lie elsewhere in each installation.
test('source maps name only files of the package', () => {
  const folder = join(ENTRY, '../chunks');
  const sources = readdirSync(folder)
    .filter((name) => name.endsWith('.map'))
    .flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).sources);
  expect(sources).toContain('../../src/wire/codec.ts');
  expect(sources.filter((path) => !path.startsWith('../../src/'))).toEqual([]);
});

test('its observables are those of the rxjs that a service imports', () => {
  const cluster = createCluster();
  expect(cluster.nodes$).toBeInstanceOf(Observable);
  expect(cluster.nodeUp$).toBeInstanceOf(Observable);
  const relayed = new Subject<string>();
  const seen: string[] = [];
  relayed.subscribe((status) => seen.push(status));
  cluster.status$.subscribe(relayed);
  expect(seen).toEqual(['stopped']);
});
