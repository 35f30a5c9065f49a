/** The examples of the last release compile and run with today's package. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { type Consumer, installConsumer, packedTarball, ROOT } from '../package/packed.ts';
import { hasNatsServer } from '../support/nats-server.ts';
import { Program } from '../support/program.ts';
import { describeLastRelease } from './release.ts';
import { upgraded } from './upgrade-steps.ts';

const folder = releaseFolder(LAST_RELEASE);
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

/** An application with compiler options and tests of its own. */
const SHOP = 'examples/shop';
/** Another such application. Only its folder `lib` compiles without Next.js. */
const NEXT = 'examples/next';
/** This example has web pages, and compiler options of its own. */
const ROOMS = 'examples/rooms';
/** These examples compile only with the AI SDK. */
const WITH_AI = ['examples/agent', 'examples/answers'];

/**
 * The expected output of the example `orders`. The releases' own tests run it without SQLite, so
 * the lines that they expect do not show that it works.
 */
const ORDERS = ['the service was killed', 'the bank has taken 420 cents'];

/** Reads the expected lines of each example from the tests of the release. */
function readExamples(): [name: string, lines: readonly string[]][] {
  if (!existsSync(folder)) return [];
  const text = readFileSync(join(folder, 'test/examples/examples.test.ts'), 'utf8');
  const [, table] = /^const EXPECTED = (\{.*?^\});/ms.exec(text) ?? [];
  return Object.entries(JSON.parse(runInNewContext(`JSON.stringify(${table})`)));
}

function examplePath(name: string): string | undefined {
  return ['actors', 'cluster', 'entities', 'keyed-requests']
    .map((topic) => `examples/${topic}/${name}.ts`)
    .find((path) => existsSync(join(folder, path)));
}

/** The commands and flags that `chartmesh --help` of a build lists. */
function commandsOf(build: string): readonly string[] {
  const args = [join(build, 'dist/cli/main.js'), '--help'];
  const help = execFileSync(process.execPath, args, { encoding: 'utf8' });
  return [...new Set(help.match(/(?<=^ {2}chartmesh )[a-z-]+( [a-z-]+)?|--[a-z-]+/gm))];
}

describeLastRelease('programs written for release', () => {
  let consumer: Consumer;
  beforeAll(() => {
    consumer = installConsumer(packedTarball().path, PACKAGES);
    const examples = join(consumer.folder, 'examples');
    cpSync(join(folder, 'examples'), examples, { recursive: true });
    for (const name of readdirSync(examples, { recursive: true, encoding: 'utf8' })) {
      if (!/\.tsx?$/.test(name)) continue;
      consumer.write(`examples/${name}`, upgraded(readFileSync(join(examples, name), 'utf8')));
    }
    // The release's `freePort` returns an ephemeral port, which a concurrent test may get too.
    const freePort = pathToFileURL(join(ROOT, 'harness/free-port.mjs')).href;
    consumer.write(
      'examples/support/free-port.ts',
      `const url = ${JSON.stringify(freePort)};
      export const freePort = async (): Promise<number> => (await import(url)).freePort();`,
    );
    const entryPoints = readExamples().flatMap(([name]) => examplePath(name) ?? []);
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
      exclude: [SHOP, NEXT, ...WITH_AI, ROOMS].filter((each) => !file.startsWith(each)),
    };
    consumer.write('tsconfig.json', JSON.stringify(config));
    return consumer.tsc();
  }

  test('compile against today’s package: the release’s examples', () => {
    expect(compile('examples')).toEqual([]);
  });

  test('find each of the release’s commands and flags in today’s help', () => {
    const commands = commandsOf(folder);
    expect(commands).toEqual(expect.arrayContaining(['ls entities', '--json']));
    const today = commandsOf(join(consumer.folder, 'node_modules/chartmesh'));
    expect(commands.filter((command) => !today.includes(command))).toEqual([]);
  });

  test('compile against today’s package: the entities of the Next.js example', () => {
    expect(compile(`${NEXT}/lib`, `${NEXT}/tsconfig.json`)).toEqual([]);
  });

  test('compile against today’s package: the rooms example and its web pages', () => {
    expect(compile(ROOMS, `${ROOMS}/tsconfig.json`)).toEqual([]);
  });

  test('compile and pass their tests with today’s package: the shop example', () => {
    expect(compile(SHOP, `${SHOP}/tsconfig.json`)).toEqual([]);
    consumer.bundle(`${SHOP}/shop.test.ts`, 'built/shop.js', ['chartmesh', 'xstate']);
    const { status, stdout } = consumer.node('built/shop.js', '--test-reporter=tap');
    expect(status, stdout).toBe(0);
    expect(stdout).toMatch(/^# pass [1-9]/m);
  });

  for (const [name, lines] of readExamples()) {
    const options = { concurrent: true };
    test(
      `print the same lines with today’s package: the example ${name}`,
      options,
      async (context) => {
        const { expect, onTestFinished, skip } = context;
        if (name.endsWith('-nats')) skip(!hasNatsServer, 'nats-server is not installed');
        const example = new Program([join(consumer.folder, 'built', `${name}.js`)]);
        onTestFinished(() => example.dispose());
        expect(await example.exit(), example.log).toBe(0);
        // The log of `orders` reports the process that it kills, and the step that is interrupted.
        const log = /^chartmesh \[NODE_DOWN] .*\n(chartmesh \[STEP_FAILED_INTERRUPTED] .*\n)?$/;
        expect(example.stderr).toMatch(name === 'orders' ? log : /^$/);
        const missing = [...(name === 'orders' ? ORDERS : lines)];
        for (const line of example.stdout.split('\n')) if (line === missing[0]) missing.shift();
        expect(missing, example.log).toEqual([]);
      },
    );
  }
});
