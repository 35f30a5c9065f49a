/** The pages on testing: their tests pass in `node:test`, and `explore` prints what they show. */
import { expect, test } from 'vitest';
import { blockOf, everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

const PAGES = {
  testing: filesOf(everyBlockOf('docs/entities/testing.md', 'ts')),
  explore: filesOf(everyBlockOf('docs/entities/explore.md', 'ts')),
  simulation: filesOf(everyBlockOf('docs/cluster/simulation.md', 'ts')),
};

/**
 * Exploring the corrected order machine takes several CPU seconds, and so minutes on a busy
 * machine.
 */
const PATIENCE_MS = 600_000;

async function expectToPass(files: Record<string, string>, main: string, tests: number) {
  const program = runFiles(files, main);
  expect(await program.exit(PATIENCE_MS), program.log).toBe(0);
  expect(program.stdout).toMatch(new RegExp(`pass ${tests}$`, 'm'));
}

test.each([
  ['testing', 'trial.test.ts', 1],
  ['testing', 'outage.test.ts', 1],
  ['simulation', 'crash.test.ts', 1],
  ['simulation', 'partition.test.ts', 3],
] as const)('on the page %s, the test file %s passes', (page, main, tests) =>
  expectToPass(PAGES[page], main, tests),
);

test('`explore` finds the bug in the order machine, and prints the trace that the page shows', async () => {
  const program = runFiles(PAGES.explore, 'order.test.ts');
  const unindented = (text: string) => text.trim().replace(/^ +/gm, '');
  expect(await program.exit(), program.log).toBe(1);
  expect(unindented(program.stdout)).toContain(
    unindented(blockOf('docs/entities/explore.md', 'Violated')),
  );
  expect(program.stdout).toContain("{ only: ['Ann cancels'] }");
});

test('the corrected order machine keeps its invariants when `explore` injects two faults and makes two choices', {
  timeout: PATIENCE_MS,
}, () => {
  const diff = blockOf('docs/entities/explore.md', '+      meta').split('\n');
  const [from = '', to = ''] = diff.map((line) => line.slice(1));
  const order = replaced(PAGES.explore['order.ts'] ?? '', from, to);
  return expectToPass({ ...PAGES.explore, 'order.ts': order }, 'order.test.ts', 1);
});
