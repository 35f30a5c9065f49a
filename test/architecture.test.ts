import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { violationsIn } from './architecture/check.ts';
import { intermittentHabits } from './architecture/intermittent.ts';
import { mirrorProblems } from './architecture/mirror.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

function filesIn(folder: 'src' | 'test', ending = '.ts'): ReadonlyMap<string, string> {
  const paths = readdirSync(root + folder, { recursive: true, encoding: 'utf8' })
    .map((path) => `${folder}/${path.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith(ending));
  return new Map(paths.map((path) => [path, readFileSync(root + path, 'utf8')]));
}

function violationsOf(path: string, ...lines: readonly string[]): readonly string[] {
  return violationsIn(new Map([[path, `${lines.join('\n')}\n`]]));
}

test('no file in `src/` violates a rule of the architecture', () => {
  const files = filesIn('src');
  expect(files.size).toBeGreaterThan(10);
  expect(violationsIn(files).join('\n')).toBe('');
});

describe('code patterns that make tests flaky', () => {
  test('appear in no file in `test/`', () => {
    const found = [...filesIn('test')].flatMap(([path, text]) => intermittentHabits(path, text));
    expect(found.join('\n')).toBe('');
  });

  test.each([
    [
      'await expect.poll(() => read(1, 2), { timeout: 10_000 }).toBe(1);',
      'remove the short timeout',
    ],
    ["test('a', { concurrent: true, timeout: 30_000 }, run);", 'remove the short timeout'],
    ['const SOON = { timeout: 30_000 };', 'remove the short timeout'],
    ["test('a', { retry: 2 }, run);", 'fix the cause instead of retrying'],
    ['await vi.waitFor(() => check(1, 2));', 'use expect.poll or until'],
    ["expect(await page.locator('a').count()).toBe(1);", 'read the page with expect.poll'],
    ["expect(await textsOf(page, 'a')).toEqual([]);", 'read the page with expect.poll'],
  ])('are reported with advice for the line: %s', (code, advice) => {
    expect(intermittentHabits('a.ts', code)).toEqual([`a.ts:1: ${advice}`]);
  });
});

describe('the folders of the tests', () => {
  const sources = [
    ...['src/api/cluster.ts', 'src/node/view/members.ts'],
    ...['src/console/browser/page.tsx', 'src/console/drawing/lines.ts'],
  ];
  const problemOf = (path: string, text = '') =>
    mirrorProblems(new Map([[path, text]]), sources).join('\n');

  test('mirror the folders of `src/`', () => {
    const tests = filesIn('test');
    expect(tests.size).toBeGreaterThan(10);
    const paths = [...filesIn('src').keys(), ...filesIn('src', '.tsx').keys()];
    expect(mirrorProblems(tests, paths).join('\n')).toBe('');
  });

  test.each([
    ['a folder higher', 'test/node/members.test.ts', 'src/node/view'],
    ['in another folder', 'test/console/drawing/page.test.ts', 'src/console/browser'],
  ])(
    'a test that is not in the folder that mirrors its source file (%s) is reported',
    (_, path, home) => {
      expect(problemOf(path)).toContain(`${path}: the source of that name lies in ${home}: move`);
    },
  );

  test('a test in another top-level folder is reported only if it imports the source file of the same name', () => {
    const path = 'test/api/members.test.ts';
    expect(problemOf(path, "import { x } from '../../src/node/view/members.ts';")).toContain(path);
    expect(problemOf(path, "import { x } from '../../src/index.ts';")).toBe('');
  });

  test('a test folder with no counterpart in `src/` is reported, unless it is a listed exception', () => {
    expect(problemOf('test/node/views/a.test.ts')).toContain('there is no src/node/views');
    expect(problemOf('test/support/deep/members.test.ts')).toBe('');
  });
});

describe('the architecture check, given a line that breaks a rule,', () => {
  const planted: readonly (readonly [name: string, path: string, line: string, says: string])[] = [
    ['an import upwards', 'src/wire/codec.ts', "import { x } from '../node/x.ts';", 'stands above'],
    ['a type upwards', 'src/node/a.ts', "import type { X } from '../api/x.ts';", 'stands above'],
    [
      'a neighbour',
      'src/wire/a.ts',
      "import type { X } from '../membership/x.ts';",
      'stands beside',
    ],
    ['a neighbour on top', 'src/index.ts', "export * from './testing/x.ts';", 'stands beside'],
    ['system as a neighbour', 'src/system/a.ts', "import '../transport/x.ts';", 'stands beside'],
    [
      'the ground looking up',
      'src/ports.ts',
      "import type { X } from './wire/x.ts';",
      'stands above',
    ],
    [
      'a dynamic import',
      'src/actors/a.ts',
      "const x = await import('../api/x.ts');",
      'stands above',
    ],
    ['a long comment', 'src/wire/a.ts', `// ${'word '.repeat(20)}`, 'wrap the comment'],
    ['all parts of a node', 'src/node/a.ts', 'function a(parts: DialParts) {}', 'pick the parts'],
    ['a type in place', 'src/actors/a.ts', "let x: import('../api/x.ts').X;", 'stands above'],
    ['a computed import', 'src/actors/a.ts', 'const x = await import(name);', 'plain string'],
    ['a way out of src', 'src/api/a.ts', "import x from '../../test/x.ts';", 'out of src'],
    ['its own package', 'src/api/a.ts', "import { Cluster } from 'chartmesh';", 'relative path'],
    ['an unknown folder', 'src/misc/a.ts', 'export const a = 1;', 'not part of the layout'],
    ['rxjs in the node', 'src/node/a.ts', "import { Subject } from 'rxjs';", 'loads rxjs'],
    ['inline rxjs types', 'src/node/a.ts', "import { type X } from 'rxjs';", 'loads rxjs'],
    ['rxjs operators', 'src/actors/a.ts', "import { map } from 'rxjs/operators';", 'loads rxjs'],
    ['xstate in values', 'src/membership/a.ts', "import type { X } from 'xstate';", 'machines/'],
    ['a socket', 'src/node/a.ts', "import { connect } from 'node:net';", 'transport/ only'],
    [
      'a server',
      'src/membership/a.ts',
      "import { isIP, Server } from 'node:net';",
      'transport/ only',
    ],
    ['tls', 'src/api/a.ts', "import * as tls from 'node:tls';", 'transport/ only'],
    ['tls at the start', 'src/transport/a.ts', "import { connect } from 'node:tls';", 'nodeTls()'],
    ['Node.js in the client', 'src/client/a.ts', "import 'node:util';", 'runs in browsers'],
    ['Node.js in a general helper', 'src/support/a.ts', "import 'node:util';", 'runs in browsers'],
    ['xstate in the client', 'src/client/a.ts', "import { x } from 'xstate';", 'runs in browsers'],
    ['the date in the client', 'src/client/a.ts', 'const at = Date.now();', 'Clock'],
    ['a file read', 'src/wire/a.ts', "import { readFileSync } from 'node:fs';", 'no I/O'],
    ['random bytes', 'src/wire/a.ts', "import { randomBytes } from 'node:crypto';", 'Random'],
    ['the date', 'src/node/a.ts', 'const at = Date.now();', 'Clock'],
    ['the date, made new', 'src/node/a.ts', 'const at = new Date();', 'Clock'],
    ['performance', 'src/api/a.ts', 'const at = performance.now();', 'Clock'],
    ['a timeout', 'src/machines/a.ts', 'setTimeout(() => run(), 5);', 'Clock'],
    ['a global timeout', 'src/api/a.ts', 'globalThis.setTimeout(run, 5);', 'Clock'],
    ['an interval', 'src/api/a.ts', 'const start = setInterval;', 'Clock'],
    ['an immediate', 'src/api/a.ts', 'setImmediate(run);', 'Clock'],
    ['a tick', 'src/api/a.ts', 'process.nextTick(run);', 'Clock'],
    ['a microtask', 'src/api/a.ts', 'queueMicrotask(run);', 'Clock'],
    ['chance', 'src/machines/a.ts', 'const x = Math.random();', 'Random'],
    [
      'chance in a template',
      'src/api/a.ts',
      'const x = `id-$' + '{`$' + '{Math.random()}`}`;',
      'Random',
    ],
    ['printing', 'src/inspect/a.ts', 'console.log(1);', 'Logger'],
    ['printing in an adapter', 'src/system/a.ts', 'console.error(error);', 'Logger'],
    ['a call of a logger', 'src/api/a.ts', 'logger?.warn({ error }, text);', 'output.ts'],
    ['a computed log level', 'src/api/a.ts', 'this.#logger[level](event, text);', 'output.ts'],
    ['a process warning', 'src/web/a.ts', 'process.emitWarning(text);', 'output.ts'],
    ['a write to stderr', 'src/system/a.ts', 'process.stderr.write(text);', 'output.ts'],
    ['a new printer of lines', 'src/web/a.ts', 'printToStderr(text);', 'output.ts'],
    ['an error in a span', 'src/telemetry/a.ts', 'span.recordException(error);', 'output.ts'],
    [
      'the entity service in a command',
      'src/cli/a.ts',
      "import { serviceOf as of } from '../durable/entities.ts';",
      'public API',
    ],
    ['the router in a command', 'src/cli/page/a.ts', 'const { router } = service;', 'public API'],
    ['the router in the console', 'src/console/a.ts', 'const { router } = service;', 'public API'],
    ['the router by way of the actors', 'src/cli/a.ts', 'actors.entities?.send();', 'public API'],
    ['a sum that Node.js lacks', 'src/api/a.ts', 'Math.sumPrecise(all);', 'Node.js 26 lacks'],
    ['a default export', 'src/api/a.ts', 'export default 1;', 'by name'],
    ['an enum', 'src/api/a.ts', 'export const enum Colour { Red }', 'union'],
    ['any', 'src/api/a.ts', 'export const a: Record<string, any> = {};', 'unknown'],
    ['a double cast', 'src/api/a.ts', 'export const a = b as unknown as C;', 'narrow'],
    ['a private field', 'src/actors/a.ts', 'const root = actor._parent;', 'private to XState'],
    [
      'a private field, taken out',
      'src/api/a.ts',
      'const { id, _nodes } = snapshot;',
      'private to XState',
    ],
    [
      'a private field by name',
      'src/inventory/a.ts',
      "const relay = Reflect.get(actor.system, '_relay');",
      'private to XState',
    ],
    [
      'a hidden member',
      'src/actors/a.ts',
      "const all = Reflect.get(actor, 'observers');",
      'private to XState',
    ],
    ['a nameless file', 'src/api/utils.ts', 'export const a = 1;', 'says nothing'],
    ['code behind a regular expression', 'src/api/a.ts', 'x(/["\'`/*]/); Date.now();', 'Clock'],
  ];

  test.each(planted)(
    'reports exactly one violation for the case: %s',
    (_name, path, line, says) => {
      const found = violationsOf(path, line);
      expect(found).toHaveLength(1);
      expect(found[0]).toContain(path);
      expect(found[0]).toContain(says);
    },
  );
});

describe('imports between the subfolders of one top-level folder', () => {
  const names = ['src/actors/names/a.ts', "import type { X } from '../refs/b.ts';"];

  test('are reported if they form a cycle, even if they import only types', () => {
    const refs = ['src/actors/refs/b.ts', "import type { Y } from '../names/a.ts';"];
    const found = violationsIn(new Map([names, refs] as [string, string][]));
    expect(found).toHaveLength(2);
    expect(found[0]).toContain('src/actors/names imports src/actors/refs, which leads back');
  });

  test('are allowed if they go in one direction only', () => {
    const above = ['src/actors/c.ts', "import type { Y } from './names/a.ts';"];
    expect(violationsIn(new Map([names, above] as [string, string][]))).toEqual([]);
  });
});

test('an import cycle between files of one folder is reported, even if one import is type-only', () => {
  const a = ['src/actors/a.ts', "import { b } from './b.ts';"] as const;
  const b = ['src/actors/b.ts', "import type { A } from './a.ts';"] as const;
  expect(violationsIn(new Map([a]))).toEqual([]);
  const found = violationsIn(new Map<string, string>([a, b]));
  expect(found).toHaveLength(2);
  expect(found[0]).toContain('src/actors/a.ts: imports src/actors/b.ts, which leads back');
});

describe('the architecture check, given a line that the rules allow,', () => {
  const allowed: readonly (readonly [name: string, path: string, line: string])[] = [
    ['downwards', 'src/api/a.ts', "import { x } from '../node/x.ts';"],
    ['several floors down', 'src/testing/a.ts', "import { x } from '../limits.ts';"],
    ['its own folder', 'src/sharding/carriers/nats.ts', "import { x } from '../hash.ts';"],
    ['the ground among itself', 'src/errors.ts', "import type { X } from './ports.ts';"],
    ['rxjs in the facade', 'src/api/observe.ts', "import { Observable } from 'rxjs';"],
    ['rxjs in an observe.ts', 'src/actors/observe.ts', "import { Observable } from 'rxjs';"],
    ['types of rxjs', 'src/actors/refs/ref.ts', "import type { Observable } from 'rxjs';"],
    ['xstate in the charts', 'src/machines/peer.ts', "import { setup } from 'xstate';"],
    ['a socket in its home', 'src/transport/tcp.ts', "import { connect } from 'node:net';"],
    ['types of tls', 'src/api/config/config.ts', "import type { TlsOptions } from 'node:tls';"],
    [
      'reading an address',
      'src/membership/a.ts',
      "import { isIPv4, isIPv6 as v6 } from 'node:net';",
    ],
    ['a hash', 'src/wire/a.ts', "import { createHmac } from 'node:crypto';"],
    ['the clock passed in', 'src/node/a.ts', 'clock.setTimeout(run, 5);'],
    [
      'a method of that name',
      'src/testing/a.ts',
      'class C { setTimeout(a: () => void): Timer { } }',
    ],
    [
      'a signature of that name',
      'src/ports.ts',
      'interface C { setTimeout(a: () => void): Timer }',
    ],
    ['real time in its home', 'src/system/clock.ts', 'const at = performance.now();'],
    [
      'words in comments',
      'src/api/a.ts',
      "/* any Date.now() */ // import '../index.ts' console.log",
    ],
    ['words in strings', 'src/api/a.ts', "const a = 'any console.log'; const b = `Date.now()`;"],
    ['words in regular expressions', 'src/api/a.ts', 'const a = /any|[/]console./.test(b);'],
    ['a division', 'src/api/a.ts', 'const a = b / c; const d = e / f;'],
    ['private fields in their home', 'src/xstate/a.ts', 'const a = actor._parent;'],
    ['a method that XState calls', 'src/actors/a.ts', 'class C { _send(event: object) { } }'],
    ['a parameter without use', 'src/api/a.ts', 'const a = (_id: string, b: string) => b;'],
    ['the router below the commands', 'src/durable/a.ts', 'serviceOf(cluster).router.stop();'],
    ['a method called any', 'src/api/a.ts', 'const a = AbortSignal.any([]); const b = v.enum(x);'],
  ];

  test.each(allowed)('reports no violation for the case: %s', (_name, path, line) => {
    expect(violationsOf(path, line)).toEqual([]);
  });
});

test('a violation names its file, its line and the remedy', () => {
  expect(violationsOf('src/wire/codec.ts', '// a comment', '', "import '../api/x.ts';")).toEqual([
    'src/wire/codec.ts:3: wire imports api, which stands above it; imports go {cli, telemetry, testing, index, machine} -> console -> {web, operations} -> {api, durable, rooms} -> {services, sharding} -> actors -> node -> load -> {machines, transport, system, inspect, inventory} -> {membership, wire, xstate, client, redaction} -> codec -> {ports, limits, errors, fields, support}: move the shared value down, or pass it in from above',
  ]);
});
