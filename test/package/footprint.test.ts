import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Observable, Subject } from 'rxjs';
import { expect, test } from 'vitest';
import { createCluster } from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';

const ENTRY = fileURLToPath(new URL('../../dist/index.js', import.meta.url));
/** CommonJS files of other packages. */
const listLoaded = (work: string) => `
  import { createRequire } from 'node:module';
  const { Cluster } = await import(process.argv[1]);
  ${work}
  console.log(Object.keys(createRequire(import.meta.url).cache).join('\\n'));
`;

const LIST_BUILT_IN = `
  await import(process.argv[1]);
  console.log(process.moduleLoadList.join('\\n'));
`;

/** The lines of a program that imports the package. */
function linesOf(program: string, ...flags: string[]): string[] {
  const args = [...flags, '--input-type=module', '-e', program, ENTRY];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split('\n');
}

test('a node whose program uses no observable does not load rxjs', async () => {
  const config = { nodeName: 'a', host: '127.0.0.1', port: await freePort() };
  const work = `await Cluster.start(${JSON.stringify(config)}); await Cluster.stop();`;
  const loaded = linesOf(listLoaded(work));
  expect(loaded.some((path) => path.includes('/xstate/'))).toBe(true);
  expect(loaded.filter((path) => path.includes('/rxjs/'))).toEqual([]);
});

test('an observable loads the few files of rxjs it uses, and no native addon', () => {
  const loaded = linesOf(listLoaded('Cluster.nodes$.subscribe();'));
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
  expect(sources.filter((path) => !path.startsWith('../../src/'))).toEqual(['../valibot.mjs']);
  expect(sources.filter((path) => !existsSync(join(folder, path)))).toEqual([]);
});

test('the code holds its parts of valibot, with their licence', () => {
  const folder = join(ENTRY, '../chunks');
  const files = readdirSync(folder).filter((name) => name.endsWith('.js'));
  const code = files.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n');
  expect(/from\s*"valibot"/.test(code)).toBe(false);
  expect(code.match(/valibot: MIT License\s+Copyright \(c\) Fabian Hiller/g)).toHaveLength(1);
});

test('a stack trace names the functions of the package, and with source maps its sources', () => {
  const program = `
    const { Cluster } = await import(process.argv[1]);
    await Cluster.start({}).catch((error) => console.log(error.stack));
  `;
  expect(linesOf(program).join()).toMatch(/at parseConfig \(\S+chunk-\w+\.js:\d+:\d{1,3}\)/);
  const mapped = linesOf(program, '--enable-source-maps');
  expect(mapped.join()).toMatch(/at parseConfig \(\S+config\.ts:\d+:\d+\)/);
});

test('the observables of the build are those of rxjs, and the same at each access', () => {
  const program = `
    const { Cluster } = await import(process.argv[1]);
    const { Observable } = await import('rxjs');
    const all = () => [
      ...['status$', 'nodes$', 'connectedNodes$', 'nodeUp$', 'nodeDown$', 'events$'].map(
        (name) => Cluster[name],
      ),
      ...['nameLost$', 'deadLetters$', 'busy$'].map((name) => Cluster.actors[name]),
    ];
    console.log(all().filter((each, at) => each instanceof Observable && each === all()[at]).length);
  `;
  expect(linesOf(program)).toEqual(['9']);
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
