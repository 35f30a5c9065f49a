import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';

/** Prints the limit of a node's ports, and the limit that V8 reports, in MiB. */
const PRINT = `
  import('./dist/parts.js').then(async ({ systemPorts }) => {
    const { heap_size_limit } = (await import('node:v8')).getHeapStatistics();
    const limits = [systemPorts().heapLimitBytes, heap_size_limit];
    console.log(JSON.stringify(limits.map((bytes) => bytes / 2 ** 20)));
  });
`;
const IN_WORKER = `new (require('node:worker_threads').Worker)(${JSON.stringify(PRINT)}, {
  eval: true,
  resourceLimits: { maxOldGenerationSizeMb: 100 },
});`;

async function limitsOf(flags: string[], nodeOptions = '', code = PRINT) {
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  const env = { ...process.env, NODE_OPTIONS: nodeOptions };
  const program = new Program([...flags, '-e', code], { cwd, env });
  onTestFinished(() => program.dispose());
  expect(await program.exit(), program.log).toBe(0);
  const [own, reported] = JSON.parse(program.stdout);
  return { own, reported };
}

test.each([
  ['NODE_OPTIONS', [], '--max-old-space-size=300 --max_old_space_size="120"', PRINT, 120],
  ['a flag', ['--max-old-space-size=200'], '--max-old-space-size=120', PRINT, 200],
  ['a worker', [], '', IN_WORKER, 100],
  ['a flag, in a worker', ['--max-old-space-size=200'], '', IN_WORKER, 200],
])(
  '`heapLimitBytes` is the old-generation limit alone, when that is set by %s',
  async (_, flags, options, code, mib) => {
    expect((await limitsOf(flags, options, code)).own).toBe(mib);
  },
);

const PERCENTAGE = '--max-old-space-size-percentage';

test('`--max-old-space-size-percentage` takes precedence over --max-old-space-size in `heapLimitBytes`', async () => {
  const flags = [`${PERCENTAGE}=10`, '--max-old-space-size=64'];
  const { own, reported } = await limitsOf([...flags, '--max-semi-space-size=16']);
  // The young generation is three semi-spaces, and Node.js rounds down to whole MiB.
  expect(reported - Math.floor(own)).toBe(48);
});

test.each([
  ['no limit is set', PRINT],
  [
    'the program raises NODE_OPTIONS for its children',
    `process.env.NODE_OPTIONS = '--max-old-space-size=999999'; ${PRINT}`,
  ],
])('`heapLimitBytes` is the limit that V8 reports if %s', async (_, code) => {
  const { own, reported } = await limitsOf([], '', code);
  expect(own).toBe(reported);
});
