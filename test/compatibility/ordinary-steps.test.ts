/**
 * Jobs that work on 0.5.0 must keep working. These are the ones most likely to be broken by today's
 * handling of attempts that outlast their timeout, of mutated inputs, and of results.
 */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const PROGRAM = `
import { defineKind, entities } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';

const wait = (seconds) => new Promise((done) => sim.clock.setTimeout(done, seconds * 1000));
const machine = sequence()
  .step('overtaken', ({ attempt }) => wait(attempt === 1 ? 65 : 10).then(() => attempt))
  .step('hung', ({ attempt }) => (attempt === 1 ? new Promise(() => {}) : attempt))
  .step('aborted', ({ attempt, signal }) => wait(attempt === 1 ? 60.5 : 0).then(() => signal.aborted))
  .step('marked', ({ input, attempt }) => (input.marks.push(attempt) === 1 ? JSON.parse('') : input.marks))
  .step('last', () => ({ token: 'kept' }))
  .done();
const kind = defineKind({ name: 'jobs', machine });
let jobs;
const sim = createSimulation({ nodes: 1, onStart: ({ cluster }) => void (jobs = entities(cluster, kind)) });
sim.start();
const job = await sim.settle(jobs.create('j', { marks: [] }));
await sim.advance(200_000);
console.log(JSON.stringify((await sim.settle(job.snapshot())).context.results));
`;

describeRelease(OLD, 'release', () => {
  test('and today’s build store the same results for steps that time out, hang or mutate their input', () => {
    for (const cwd of [releaseFolder(OLD), '.']) {
      const args = ['--input-type=module', '--eval', PROGRAM];
      const results = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }));
      expect(results).toEqual({
        overtaken: 2,
        hung: 2,
        aborted: false,
        marked: [1, 2],
        last: { token: 'kept' },
      });
    }
  });
});
