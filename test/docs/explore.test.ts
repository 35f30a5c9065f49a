/** docs/explore.md: its scenario passes in `node:test`, and its defaults hold. */
import { expect, onTestFinished, test } from 'vitest';
import { EXPLORE } from '../../src/limits.ts';
import { blockOf } from '../readme/blocks.ts';
import { Program } from '../support/program.ts';
import { folderWith, sourceOf } from './load-source.ts';

test('its scenario passes in node:test', async () => {
  const cwd = folderWith({
    'subscription.mjs': blockOf('docs/machines.md', '// subscription.mjs'),
    'subscription.test.mjs': blockOf('docs/explore.md', '// subscription.test.mjs'),
  });
  const program = new Program(['--test-reporter=tap', 'subscription.test.mjs'], { cwd });
  onTestFinished(() => program.dispose());
  expect([await program.exit(), program.stderr], program.log).toEqual([0, '']);
  expect(program.stdout).toMatch(/^# pass 1$/m);
});

test('its numbers hold', () => {
  const page = sourceOf('docs/explore.md').replace(/ +/g, ' ');
  expect(page).toContain(`| \`faults\` | ${EXPLORE.faults} |`);
  expect(page).toContain(`| \`maxRuns\` | ${EXPLORE.maxRuns.toLocaleString('en')} |`);
  expect(page).toContain(`within ${EXPLORE.maxMoves} moves`);
  expect(page).toContain(`more than ${EXPLORE.maxOutageRetries} retries`);
});
