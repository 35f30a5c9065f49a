/**
 * Programs that work on 0.5.0 must keep working. These are the ones most likely to be broken by the
 * backoff after repeated crashes, or by the longer lease after a blocked event loop.
 */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const PRELUDE = `
let defineKind, entities, memoryStore, sequence, createSimulation, store;
async function load(folder) {
  ({ defineKind, entities, memoryStore } = await import(folder + '/dist/durable/index.js'));
  ({ sequence } = await import(folder + '/dist/machine.js'));
  ({ createSimulation } = await import(folder + '/dist/testing/index.js'));
}
await load('.');

let [sim, starts, done, busyMs] = [null, 0, 0, 0];
async function begin(nodes, jobs, { saves = false, leaseMs, afterMs = 0 } = {}) {
  const onStart = ({ cluster, clock }) => {
    clock.busyMs = () => busyMs;
    const work = async ({ progress = 0, report }) => {
      starts += 1;
      if (saves) report(progress + 1);
      await new Promise((resolve) => clock.setTimeout(resolve, 200_000));
      done += 1;
    };
    const machine = sequence().step('work', work, { timeoutMs: 600_000 }).done();
    entities(cluster, defineKind({ name: 'jobs', machine }), store && { store });
  };
  const config = { clusterSecret: 'the secret of a simulated service', leaseMs };
  sim = createSimulation({ nodes, config, onStart });
  await sim.advance(afterMs);
  sim.start();
  await sim.advance(5000);
  await create('first', jobs);
}
async function create(prefix, count) {
  const jobs = () => entities(sim.node('n1').cluster, { name: 'jobs' });
  for (let at = 0; at < count; at += 1) await sim.settle(jobs().create(prefix + at, {}));
  await sim.advance(5000);
}
async function restart(times, end = () => sim.kill('n1')) {
  for (let round = 0; round < times; round += 1) {
    await end();
    sim.start('n1');
    await sim.advance(8000);
  }
  return starts;
}
async function isReplacedPromptlyAfter(stallMs, isBusy) {
  sim.freeze('n2');
  await sim.advance(stallMs);
  if (isBusy) busyMs += stallMs;
  sim.thaw();
  await sim.advance(30_000);
  await create('second', 10);
  const before = starts;
  sim.kill('n2', { power: false });
  await sim.advance(6500);
  return starts > before;
}
`;

const PROGRAMS: readonly [name: string, body: string, result: unknown][] = [
  ['repeat jobs at once after two kills', 'await begin(1, 5); return restart(2);', 15],
  ['repeat a lone job at once after five kills', 'await begin(1, 1); return restart(5);', 6],
  [
    'repeat jobs with checkpoints at once after five kills',
    'await begin(1, 5, { saves: true }); return restart(5);',
    30,
  ],
  [
    'repeat jobs at once after five deploys',
    `await begin(1, 5);
    const stop = () => sim.settle(sim.node('n1').cluster.stop()).then(() => sim.kill('n1'));
    return restart(5, stop);`,
    30,
  ],
  [
    'finish all jobs after four kills',
    'await begin(1, 5); await restart(4); await sim.advance(330_000); return done;',
    5,
  ],
  [
    'replace a machine promptly after a short block',
    'await begin(2, 10); return isReplacedPromptlyAfter(2600, true);',
    true,
  ],
  [
    'replace a machine promptly after a long pause',
    'await begin(2, 10); return isReplacedPromptlyAfter(8000, false);',
    true,
  ],
  [
    'replace a machine with leaseMs promptly after a long block',
    'await begin(2, 10, { leaseMs: 4000 }); return isReplacedPromptlyAfter(8000, true);',
    true,
  ],
];

function expectResult(cwd: string, body: string, result: unknown): void {
  const program = `${PRELUDE} console.log(JSON.stringify(await (async () => { ${body} })()));`;
  const args = ['--input-type=module', '--eval', program];
  const run = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
  const expected = [0, `${JSON.stringify(result)}\n`];
  expect.soft([run.status, run.stdout], `${cwd}: ${run.stderr}`).toEqual(expected);
}

describeRelease(OLD, 'long-running jobs and crashes: release', () => {
  test.for(PROGRAMS)('and today’s build both %s', ([, body, result]) => {
    for (const cwd of [releaseFolder(OLD), '.']) expectResult(cwd, body, result);
  });

  /**
   * Returns code in which the host of the node fails, and a node of the old release opens the same
   * store at the same simulated time.
   */
  const rollBack = (name: string) => `
    const now = sim.clock.now();
    sim.kill('n1', { power: false });
    await load('${pathToFileURL(resolve(releaseFolder(OLD)))}');
    starts = 0;
    await begin([{ name: '${name}' }], 0, { afterMs: now });`;

  test('honours the backoffs that today’s build stored after repeated crashes, and then finishes those jobs', () => {
    const body = `store = memoryStore();
      await begin(1, 20);
      await restart(3);
      ${rollBack('n1')}
      const isPaused = starts < 20;
      await sim.advance(300_000);
      return [isPaused, starts, done];`;
    expectResult('.', body, [true, 20, 20]);
  });

  test('waits until a lease that today’s build has lengthened expires, and then takes over the jobs', () => {
    const body = `store = memoryStore();
      await begin(2, 10);
      const isPrompt = await isReplacedPromptlyAfter(8000, true);
      ${rollBack('old')}
      const early = starts;
      await sim.advance(30_000);
      return [isPrompt, early, starts];`;
    expectResult('.', body, [false, 0, 20]);
  });
});
