/**
 * Calls of `explore` that pass on 0.5.0 must still pass within the same `maxRuns`, although today's
 * search also tries attempts that succeed after their timeout.
 */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const PROGRAM = `
import { defineKind } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';
import { explore } from 'chartmesh/testing';

const work = () => {};
const machine = sequence().step('a', work).step('b', work).step('c', work).done();
const jobs = defineKind({ name: 'jobs', machine });
const fake = ({ key }, { world }) => void world.add(key);
const scenario = {
  kinds: [jobs],
  world: () => new Set(),
  steps: { a: fake, b: fake, c: fake },
  start: async ({ of, may }) => {
    await of(jobs).create('j', {});
    may('cancel', () => of(jobs).get('j').ask({ type: 'cancel' }));
  },
  atEnd: { 'one key for each step': ({ world }) => world.size <= 3 },
};
const onProgress = ({ fallback }) => {
  if (fallback) throw new Error(fallback);
};
const { fallback } = await explore(scenario, { ...JSON.parse(process.argv[1]), onProgress });
console.log(JSON.stringify({ fallback }));
`;

function expectQuickSearches(options: { faults: number; maxRuns: number }): void {
  for (const cwd of [releaseFolder(OLD), '.']) {
    const args = ['--input-type=module', '--eval', PROGRAM, JSON.stringify(options)];
    const result = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }));
    expect(result, cwd).toEqual({ fallback: null });
  }
}

describeRelease(OLD, '`explore` on today’s build and on release', () => {
  test('a search with two faults completes within the `maxRuns` that the release needs', () =>
    expectQuickSearches({ faults: 2, maxRuns: 1_131 }));

  test(
    'a search with three faults, in which one step can be late twice, does not fall back to the slower engine',
    { timeout: 600_000 },
    () => expectQuickSearches({ faults: 3, maxRuns: 11_069 }),
  );
});
