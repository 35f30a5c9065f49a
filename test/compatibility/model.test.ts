/** The model campaign is useful only as long as it finds the known bugs of a release. */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { Program } from '../support/program.ts';
import { describeRelease } from './release.ts';

const CAMPAIGN = fileURLToPath(new URL('../../campaigns/model/run.mjs', import.meta.url));

/**
 * Runs the campaign with this seed, and returns the lines of its output that report on the seed.
 */
async function linesOf(seed: number): Promise<readonly string[]> {
  const args = ['--package', releaseFolder('0.1.0-b'), '--seeds', `${seed}`];
  const program = new Program([CAMPAIGN, ...args]);
  onTestFinished(() => program.dispose());
  expect(await program.exit(), program.log).toBe(1);
  return program.stdout.split('\n').filter((line) => line.startsWith('seed '));
}

describeRelease('0.1.0-b', 'the randomized test campaign `model`, run against release', () => {
  test.each([
    [287, 'order: a forget ran out of its turn'],
    [334, 'doubling: a message ran twice'],
    [3, 'overflow: a healthy entity halted'],
    [58, 'stalling: own work never ended'],
  ])('seed %i finds a known bug of the release (%s)', async (seed, finding) => {
    expect(await linesOf(seed)).toContainEqual(expect.stringContaining(`seed ${seed}: ${finding}`));
  });

  test('two runs with the same seed report the same findings and hashes', async () => {
    const [first, second] = await Promise.all([linesOf(334), linesOf(334)]);
    expect(first[0]).toMatch(/ hash [\da-f]{12}$/);
    expect(second).toEqual(first);
  });
});
