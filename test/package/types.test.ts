/** The types of each entry, for each module resolution mode of the compiler. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { backticked, tableRows } from '../../harness/manual/markdown.ts';
import { type Consumer, installConsumer, packedTarball, ROOT, unpacked } from './packed.ts';

let consumer: Consumer;
let entries: readonly string[];
beforeAll(() => {
  consumer = installConsumer(packedTarball().path, ['@opentelemetry/api']);
  const installed = join(consumer.folder, 'node_modules/chartmesh/package.json');
  const { exports } = JSON.parse(readFileSync(installed, 'utf8'));
  entries = Object.keys(exports).filter((entry) => entry !== './package.json');
});
afterAll(() => consumer?.remove());

const MODULES: Record<string, string> = { bundler: 'preserve', node10: 'commonjs' };

function compile(moduleResolution: string, names: readonly string[], compiler?: string) {
  const module = MODULES[moduleResolution] ?? moduleResolution;
  const compilerOptions = {
    ...{ target: 'es2022', module, moduleResolution, types: ['node'] },
    ...{ strict: true, skipLibCheck: moduleResolution === 'node10', noEmit: true },
  };
  consumer.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  const lines = names.map((name, n) => `export * as entry${n} from 'chartmesh${name.slice(1)}';\n`);
  consumer.write('main.ts', lines.join(''));
  return consumer.tsc(compiler);
}

test.each(['node16', 'nodenext', 'bundler'])(
  'the compiler finds the types of each entry point with `moduleResolution: %s`',
  (resolution) => {
    expect(entries).toContain('./sharding/testing');
    // Proves that the compiler checked: it finds the one mistake, and only that.
    expect(compile(resolution, [...entries, './missing'])).toEqual([
      expect.stringContaining("TS2307: Cannot find module 'chartmesh/missing'"),
    ]);
  },
);

test('each entry point exports the names that the page on installing lists for it', () => {
  const rows = tableRows(readFileSync(join(ROOT, 'docs/start/installing.md'), 'utf8'));
  const imports = rows.map(
    ([path = '', , names = '']) => `export { ${backticked(names)} } from '${backticked(path)}';`,
  );
  expect(imports).toContain("export { rooms,EntityError } from 'chartmesh/rooms';");
  for (const [at, line] of imports.entries()) consumer.write(`listed-${at}.mjs`, line);
  consumer.write('listed.mjs', imports.map((_, at) => `import './listed-${at}.mjs';`).join(''));
  expect(consumer.node('listed.mjs')).toMatchObject({ status: 0, stderr: '' });
});

function errorsOf(source: string): string {
  const compilerOptions = {
    module: 'nodenext',
    types: ['node'],
    strict: true,
    declaration: true,
    noEmit: true,
  };
  consumer.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  consumer.write('main.ts', `import { Cluster } from 'chartmesh';\n${source}`);
  return consumer.node(join(ROOT, 'node_modules/typescript/bin/tsc')).stdout;
}

test('a project that emits declarations can export the actors of a node without an annotation', () => {
  const source =
    'export const actors = [Cluster.actor, Cluster.peerActor(Cluster.getLocalNodeId())];';
  expect(errorsOf(source)).toBe('');
});

test('the error for a `nodeName` that may be undefined does not ask for a store', () => {
  const errors = errorsOf('void Cluster.start({ nodeName: process.env.NAME });');
  expect(errors).toContain("'string | undefined' is not assignable to type 'string'");
  expect(errors).not.toContain("'store'");
});

// TypeScript 5 ignores `exports` with `"module": "commonjs"`. TypeScript 7 has no such mode.
test('a CommonJS project with TypeScript 5 finds the types of each entry', () => {
  const compiler = join(unpacked('typescript', '5.9.3'), 'bin/tsc');
  expect(compile('node10', [...entries, './missing'], compiler)).toEqual([
    expect.stringContaining("TS2307: Cannot find module 'chartmesh/missing'"),
  ]);
});

test('TypeScript 7 reports errors in test/types exactly on the lines marked with @ts-expect-error', () => {
  expectMarkedLinesRefused();
});

test('TypeScript 5.9 reports errors in test/types exactly on the lines marked with @ts-expect-error', {
  timeout: 600_000,
}, () => {
  expectMarkedLinesRefused(join(unpacked('typescript', '5.9.3'), 'bin/tsc'));
});

/**
 * Compiles each file of test/types separately, because a file may augment the interface `Kinds`,
 * which would affect the other files.
 */
function expectMarkedLinesRefused(compiler?: string): void {
  const folder = join(ROOT, 'test/types');
  const files = readdirSync(folder).filter((name) => name.endsWith('.ts'));
  const compilerOptions = {
    target: 'es2022',
    module: 'nodenext',
    types: ['node'],
    strict: true,
    skipLibCheck: true,
    noEmit: true,
  };
  consumer.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  expect(files).toContain('kinds.ts');
  for (const file of files) {
    // Proves that the compiler checked: it finds this mistake, too.
    consumer.write('main.ts', `${readFileSync(join(folder, file), 'utf8')}unknownName;\n`);
    expect(consumer.tsc(compiler), file).toEqual([expect.stringContaining("'unknownName'")]);
  }
}

// The types of Node.js would bring the symbol along, so this consumer has none. The declarations that
// need those types then have errors of their own.
test.each(['.', './durable', './sharding', './sharding/testing', './testing', './web'])(
  'the types of %s declare `Symbol.asyncDispose` for a project whose `lib` lacks it',
  (entry) => {
    const compilerOptions = { module: 'nodenext', lib: ['es2022'], types: [], noEmit: true };
    consumer.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }));
    consumer.write(
      'main.ts',
      `import 'chartmesh${entry.slice(1)}';\nSymbol.asyncDispose;\nmissing;`,
    );
    expect(consumer.tsc().filter((line) => /^main\.ts|dispos/i.test(line))).toEqual([
      expect.stringContaining("Cannot find name 'missing'"),
    ]);
  },
);

test('a project with `lib: es2022` compiles `await using` for a node and for the handle of a kind', () => {
  const compilerOptions = {
    ...{ target: 'es2022', lib: ['es2022'], module: 'nodenext', types: ['node'] },
    ...{ strict: true, noEmit: true },
  };
  consumer.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  consumer.write(
    'main.ts',
    `import { createCluster } from 'chartmesh';
    import { defineKind, entities } from 'chartmesh/durable';
    import { sequence } from 'chartmesh/machine';
    await using cluster = createCluster();
    const machine = sequence().step('run', () => 1).done();
    await using jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
    await using job = jobs.get('a');`,
  );
  expect(consumer.tsc()).toEqual([expect.stringMatching(/^main\.ts\(7,.*TS2851/)]);
});
