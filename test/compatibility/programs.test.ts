/** Programs that were written for a release compile and run with today's package. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RELEASES, type Release, releaseFolder } from '../../harness/release.mjs';
import { type Consumer, installConsumer, packedTarball, ROOT } from '../package/packed.ts';
import { hasNatsServer } from '../support/nats-server.ts';
import { Program } from '../support/program.ts';
import { namesProgram } from './names.ts';
import { describeReleases, isSince, PREVIOUS } from './release.ts';

const OLD_NAME = 'chartmesh-release';
const PACKAGES = [
  '@nats-io/transport-node',
  '@statelyai/inspect',
  '@types/ws',
  'ws',
  'libsql',
  'esbuild',
  ...['pg', '@types/pg', 'react', '@types/react', 'react-dom', '@types/react-dom', '@xstate/react'],
  '@opentelemetry/api',
  '@opentelemetry/exporter-prometheus',
  '@opentelemetry/sdk-metrics',
];
/** The examples of 0.1.0-a import its source; here they import the package, as users do. */
const ENTRIES = [
  ['../src/index.ts', 'chartmesh'],
  ['../src/testing/index.ts', 'chartmesh/testing'],
  ['../src/sharding/index.ts', 'chartmesh/sharding'],
  ['../src/testing/sharding.ts', 'chartmesh/sharding/testing'],
] as const;
/** A type that has lost an option: the compiler must report it. */
const MISTAKE = `
type Old = { ask(options: { timeoutMs: number; signal: string }): void };
type New = { ask(options: { timeoutMs: number }): void };
export type Mistake = Nothing<\`Ref.\${Lost<Old, New>}\`>;
`;

/**
 * Added methods that break no program, because programs get these handles from `entities()` and do
 * not implement them.
 */
const NEW_METHODS = ['Entities.reopen', 'EntitiesOf.reopen'];

/**
 * The required fields that each release lacks. They are breaking changes of 0.4.0 and 0.5.0, and
 * no type may gain another.
 */
const ADDED_FIELDS: Partial<Record<Release, readonly string[]>> = {
  '0.3.0': ['NodeInfo.name', 'NodeInfo.metadata', ...NEW_METHODS],
  '0.4.0': NEW_METHODS,
};

/** An application with compiler options and tests of its own. */
const SHOP = 'examples/shop';
/** Another such application. Only its folder `lib` compiles without Next.js. */
const NEXT = 'examples/next';
/** Since 0.7.0, this example has web pages, and compiler options of its own. */
const ROOMS = 'examples/rooms';
/** These examples compile only with the AI SDK. */
const WITH_AI = ['examples/agent', 'examples/answers'];

/**
 * The expected output of the example `orders`. The releases' own tests run it without SQLite, so
 * the lines that they expect do not show that it works.
 */
const ORDERS = ['the service was killed', 'the bank has taken 420 cents'];

/** Reads the expected lines of each example from the tests of the release. */
function readExamples(folder: string): [name: string, lines: readonly string[]][] {
  if (!existsSync(folder)) return [];
  const text = readFileSync(join(folder, 'test/examples/examples.test.ts'), 'utf8');
  const [, table] = /^const EXPECTED = (\{.*?^\});/ms.exec(text) ?? [];
  return Object.entries(JSON.parse(runInNewContext(`JSON.stringify(${table})`)));
}

/** Since 0.3.0, the examples lie in a folder for each topic. */
function examplePath(release: Release, name: string): string | undefined {
  const folders = ['', 'actors/', 'cluster/', 'entities/', 'keyed-requests/'];
  return folders
    .map((each) => `examples/${each}${name}.ts`)
    .find((path) => existsSync(join(releaseFolder(release), path)));
}

/** Whether the next release has the same example, which would be the same test again. */
function isUnchanged(release: Release, name: string): boolean {
  const next = RELEASES[RELEASES.indexOf(release) + 1];
  const testIn = (each: Release) => {
    const path = examplePath(each, name);
    const lines = new Map(readExamples(releaseFolder(each))).get(name);
    return path && `${readFileSync(join(releaseFolder(each), path), 'utf8')}${lines}`;
  };
  return next !== undefined && testIn(next) === testIn(release);
}

/** The commands and flags that `chartmesh --help` of a build lists. */
function commandsOf(folder: string): readonly string[] {
  const args = [join(folder, 'dist/cli/main.js'), '--help'];
  const help = execFileSync(process.execPath, args, { encoding: 'utf8' });
  return [...new Set(help.match(/(?<=^ {2}chartmesh )[a-z-]+( [a-z-]+)?|--[a-z-]+/gm))];
}

describeReleases('programs written for release', (release) => {
  const folder = releaseFolder(release);
  const hasPages = existsSync(join(folder, ROOMS, 'tsconfig.json'));
  let consumer: Consumer;
  beforeAll(() => {
    consumer = installConsumer(packedTarball().path, PACKAGES);
    symlinkSync(folder, join(consumer.folder, 'node_modules', OLD_NAME), 'dir');
    const examples = join(consumer.folder, 'examples');
    cpSync(join(folder, 'examples'), examples, { recursive: true });
    for (const name of readdirSync(examples).filter((each) => each.endsWith('.ts'))) {
      const text = readFileSync(join(examples, name), 'utf8');
      const imports = (changed: string, [from, to]: readonly [string, string]) =>
        changed.replace(`from '${from}'`, `from '${to}'`);
      consumer.write(`examples/${name}`, ENTRIES.reduce(imports, text));
    }
    // The release's `freePort` returns an ephemeral port, which a concurrent test may get too.
    const freePort = pathToFileURL(join(ROOT, 'harness/free-port.mjs')).href;
    consumer.write(
      'examples/support/free-port.ts',
      `const url = ${JSON.stringify(freePort)};
      export const freePort = async (): Promise<number> => (await import(url)).freePort();`,
    );
    const entryPoints = readExamples(folder).flatMap(([name]) => examplePath(release, name) ?? []);
    buildSync({
      ...{ absWorkingDir: consumer.folder, entryPoints, entryNames: '[name]', outdir: 'built' },
      ...{ bundle: true, packages: 'external', platform: 'node', format: 'esm' },
    });
  });
  afterAll(() => consumer?.remove());

  /** Returns one line for each error, with the compiler options of the release. */
  function compile(file: string, base = 'tsconfig.json'): readonly string[] {
    const config = {
      extends: join(folder, base),
      // The `paths` of the release would lead the name of the package to its own sources.
      compilerOptions: { noErrorTruncation: true, paths: {}, types: ['node'] },
      include: [file],
      exclude: [SHOP, NEXT, ...WITH_AI, ...(hasPages ? [ROOMS] : [])].filter(
        (each) => !file.startsWith(each),
      ),
    };
    consumer.write('tsconfig.json', JSON.stringify(config));
    return consumer.tsc();
  }

  test('find every name that it exports in today’s package', async () => {
    const isFrozen = isSince('0.5.0', release);
    const added = isFrozen ? [] : (ADDED_FIELDS[release] ?? null);
    const program = await namesProgram(folder, OLD_NAME, added, isFrozen);
    consumer.write('names.ts', program);
    expect(compile('names.ts')).toEqual([]);
    consumer.write('names.ts', program + MISTAKE);
    expect(compile('names.ts')).toEqual([
      expect.stringContaining(`Type '"Ref.ask: signal"' does not satisfy the constraint 'never'`),
    ]);
  });

  if (release === PREVIOUS) {
    test('are protected by a type check that detects a required field added to today’s declarations', async ({
      onTestFinished,
    }) => {
      const path = 'node_modules/chartmesh/dist/actors/actors.d.ts';
      const text = readFileSync(join(consumer.folder, path), 'utf8');
      onTestFinished(() => void consumer.write(path, text));
      consumer.write(path, text.replace('readonly id?:', 'readonly zone: string; readonly id:'));
      consumer.write('names.ts', await namesProgram(folder, OLD_NAME, []));
      expect(compile('names.ts').join()).toContain('"SpawnOptions.id" | "SpawnOptions.zone"');
    });

    test.for([
      ['errors/steps.d.ts', 'keyof typeof STEP_ADVICE.hints', 'StepError.reason: planted'],
      ['durable/versions/report.d.ts', "'duplicate_id'", 'Finding.reason: planted'],
      ['durable/sequence/sequence-types.d.ts', "'cancelled'", 'outcome: planted'],
    ] as const)(
      'are protected by a type check that detects a new reason or outcome added to %s',
      async ([file, value, error], context) => {
        const path = `node_modules/chartmesh/dist/${file}`;
        const text = readFileSync(join(consumer.folder, path), 'utf8');
        context.onTestFinished(() => void consumer.write(path, text));
        consumer.write(path, text.replaceAll(value, `${value} | 'planted'`));
        consumer.write('names.ts', await namesProgram(folder, OLD_NAME, [], true));
        expect(compile('names.ts').join()).toContain(error);
      },
    );
  }

  test('compile against today’s package: the release’s examples', () => {
    expect(compile('examples')).toEqual([]);
  });

  if (release !== '0.1.0-a') {
    test('find each of the release’s commands and flags in today’s `chartmesh --help`', () => {
      const commands = commandsOf(folder);
      expect(commands).toEqual(expect.arrayContaining(['ls entities', '--json']));
      const today = commandsOf(join(consumer.folder, 'node_modules/chartmesh'));
      expect(commands.filter((command) => !today.includes(command))).toEqual([]);
    });
  }

  if (existsSync(join(folder, NEXT))) {
    test('compile against today’s package: the entities of the Next.js example', () => {
      expect(compile(`${NEXT}/lib`, `${NEXT}/tsconfig.json`)).toEqual([]);
    });
  }

  if (hasPages) {
    test('compile against today’s package: the rooms example and its web pages', () => {
      expect(compile(ROOMS, `${ROOMS}/tsconfig.json`)).toEqual([]);
    });
  }

  if (existsSync(join(folder, SHOP))) {
    test('compile and pass their tests with today’s package: the shop example', () => {
      expect(compile(SHOP, `${SHOP}/tsconfig.json`)).toEqual([]);
      consumer.bundle(`${SHOP}/shop.test.ts`, 'built/shop.js', ['chartmesh', 'xstate']);
      const { status, stdout } = consumer.node('built/shop.js', '--test-reporter=tap');
      expect(status, stdout).toBe(0);
      expect(stdout).toMatch(/^# pass [1-9]/m);
    });
  }

  for (const [name, lines] of readExamples(folder)) {
    if (isUnchanged(release, name)) continue;
    const options = { concurrent: true };
    test(
      `print the same lines with today’s package: the example ${name}`,
      options,
      async (context) => {
        const { expect, onTestFinished, skip } = context;
        if (name.endsWith('-nats')) skip(!hasNatsServer, 'nats-server is not installed');
        // Node.js 22 prints a warning about its built-in SQLite.
        const quiet = '--disable-warning=ExperimentalWarning';
        const example = new Program([quiet, join(consumer.folder, 'built', `${name}.js`)]);
        onTestFinished(() => example.dispose());
        expect(await example.exit(), example.log).toBe(0);
        // Since 0.2.0, this example has the default log, which reports the process that it kills.
        const logged = name === 'orders' && isSince('0.2.0', release);
        // Since 0.7.0, that log also reports a step that the kill has interrupted.
        const log = /^chartmesh \[NODE_DOWN] .*\n(chartmesh \[STEP_FAILED_INTERRUPTED] .*\n)?$/;
        expect(example.stderr).toMatch(logged ? log : /^$/);
        const missing = [...(name === 'orders' ? ORDERS : lines)];
        for (const line of example.stdout.split('\n')) if (line === missing[0]) missing.shift();
        expect(missing, example.log).toEqual([]);
      },
    );
  }
});
