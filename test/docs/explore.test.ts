/** docs/explore.md: its scenarios pass in `node:test`, and its defaults hold. */
import { expect, onTestFinished, test } from 'vitest';
import { EXPLORE } from '../../src/limits/explore.ts';
import { blockOf } from '../readme/blocks.ts';
import { Program } from '../support/program.ts';
import { folderWith, sourceOf } from './load-source.ts';

async function expectToPass(machine: Record<string, string>, scenario: string) {
  const cwd = folderWith({ ...machine, 'scenario.mjs': scenario });
  const program = new Program(['--test-reporter=tap', 'scenario.mjs'], { cwd });
  onTestFinished(() => program.dispose());
  expect([await program.exit(), program.stderr], program.log).toEqual([0, '']);
  expect(program.stdout).toMatch(/^# pass 1$/m);
}

test('its subscription passes in node:test', () =>
  expectToPass(
    { 'subscription.mjs': blockOf('docs/explore.md', '// subscription.mjs') },
    blockOf('docs/explore.md', '// subscription.test.mjs'),
  ));

test('its payment passes in node:test', { tags: 'full' }, () =>
  expectToPass(
    { 'payment.mjs': blockOf('docs/explore.md', '// payment.mjs') },
    blockOf('docs/explore.md', '// payment.test.mjs'),
  ),
);

test('its numbers hold', () => {
  const page = sourceOf('docs/explore.md').replace(/ +/g, ' ');
  expect(page).toContain(`| \`faults\` | ${EXPLORE.faults} |`);
  expect(page).toContain(`| \`maxRuns\` | ${EXPLORE.maxRuns.toLocaleString('en')} |`);
  expect(page).toContain(`within ${EXPLORE.maxMoves} moves`);
  expect(page).toContain(`more than ${EXPLORE.maxOutageRetries} retries`);
});
