/** No process stays behind when a program that starts others is killed, at whatever moment. */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { describeUnless } from '../support/describe-unless.ts';
import { Program } from '../support/program.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/**
 * Delays after the spawning of a child. They fall into the stages of its start: its shell, Node.js,
 * the loading of the package, and the start of its node.
 */
const MOMENTS_MS = [0, 20, 60, 150, 400];

/** Adds a delay after which all nodes of the demo are connected. */
const DEMO_MOMENTS_MS = [...MOMENTS_MS, 2_000];

/** Fewer delays, for the programs that start most slowly. */
const FEW_MOMENTS_MS = [0, 60, 400];

/**
 * The arguments of an inner Vitest run. Its test watches a cluster for ten minutes, so it does not
 * end by itself while this test waits.
 */
const TEST_RUN = [
  'node_modules/vitest/vitest.mjs',
  'run',
  '--project',
  'integration-serial',
  'flap.test.ts',
];
const TEST_RUN_ENV = { CHARTMESH_FLAP_MS: '600000' };

const PROGRAMS: readonly (readonly [string, readonly string[], string, readonly number[]])[] = [
  ['the demo', ['scripts/demo.mjs', '--stay'], 'scripts/demo/node.mjs', DEMO_MOMENTS_MS],
  ['a campaign', ['campaigns/tls/join.mjs'], 'campaigns/tls/joiner.mjs', MOMENTS_MS],
  ['a test run before its tests', TEST_RUN, 'vitest/dist/workers', FEW_MOMENTS_MS],
  ['a test run', TEST_RUN, 'start-node-program.cjs', FEW_MOMENTS_MS],
];

interface Process {
  readonly pid: number;
  readonly command: string;
}

/**
 * Lists the running processes whose environment contains `mark`, a variable that every child
 * inherits.
 */
function marked(mark: string): readonly Process[] {
  const pids = readdirSync('/proc').map(Number).filter(Boolean);
  return pids.flatMap((pid) => {
    const read = (file: string) => readFileSync(join('/proc', `${pid}`, file), 'utf8');
    try {
      if (!read('environ').includes(mark)) return [];
      return [{ pid, command: read('cmdline').replaceAll('\0', ' ') }];
    } catch {
      return []; // It ended meanwhile.
    }
  });
}

/** Starts the program, and waits for its first child whose command line contains `text`. */
async function start(args: readonly string[], text: string) {
  const mark = `CHARTMESH_MARK=${randomUUID()}`;
  const [name = '', value] = mark.split('=');
  // The outer run writes a report, which the inner run must not overwrite.
  const { CHARTMESH_REPORT: _, ...env } = process.env;
  const program = new Program(args, { cwd: ROOT, env: { ...env, ...TEST_RUN_ENV, [name]: value } });
  onTestFinished(() => {
    for (const { pid } of marked(mark)) process.kill(pid, 'SIGKILL');
  });
  const find = () => marked(mark).find(({ command }) => command.includes(text));
  await expect.poll(find, { timeout: 90_000, interval: 20 }).toBeDefined();
  /** Finds the child after its shell has replaced itself with the program. */
  const loaded = () =>
    marked(mark).find(({ command }) => command.includes(text) && !command.startsWith('/bin/sh'));
  return { program, loaded, left: () => marked(mark).map(({ command }) => command) };
}

const problem = process.platform === 'linux' ? null : 'reads /proc of Linux';

describeUnless(problem, 'no orphaned process remains when', () => {
  describe.each(PROGRAMS)('%s', (_, args, child, momentsMs) => {
    test.each(momentsMs)(
      'is killed %i ms after its first child process started',
      async (afterMs) => {
        const { program, left } = await start(args, child);
        await pause(afterMs);
        program.child.kill('SIGKILL');
        await expect.poll(left).toEqual([]);
      },
    );
  });

  test('a child is stopped, as by a debugger, while its parent is killed', async () => {
    const { program, loaded, left } = await start(['scripts/demo.mjs', '--stay'], 'demo/node.mjs');
    await expect.poll(loaded).toBeDefined();
    process.kill(loaded()?.pid ?? 0, 'SIGSTOP');
    program.child.kill('SIGKILL');
    await expect.poll(left).toEqual([]);
  });
});
