/** The programs for 1.1.0 that are closest to today's handling of stale debounced keys. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.1.0';
const CHILD_PROCESS = new URL('../../harness/child-process.mjs', import.meta.url).href;

/** The job fails for the text `bad`, and keeps retrying for the text `slow`. */
const KINDS = `
  import { debounced, defineKind, entities, memoryStore } from 'chartmesh/durable';
  import { sequence } from 'chartmesh/machine';
  const saved = [];
  const check = ({ input }) => { if (input.text === 'bad') throw new Error('status 400'); };
  const save = ({ input }) => { if (input.text === 'slow') throw new Error('status 503'); saved.push(input.text); };
  const machine = sequence().step('check', check, { retries: 0, mayFail: 'always' }).step('save', save).done();
  const job = defineKind({ name: 'save', machine });
  const serve = (cluster) => [entities(cluster, job), entities(cluster, debounced(job))];`;

const simulated = (code: string) => `${KINDS}
  import { createSimulation } from 'chartmesh/testing';
  const sim = createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  await sim.waitForConvergence();
  const [jobs, keys] = serve(sim.node('n1').cluster);
  async function run(text) {
    await sim.settle(keys.get('home').ask({ type: 'run', input: { text } }));
    await sim.advance(1_000);
  }
  ${code}
  const result = [saved, (await sim.settle(keys.get('home').snapshot())).value];`;

describeRelease(OLD, 'programs for release', () => {
  test.each([
    [
      'a key that has been stale for over a day runs only the next input',
      simulated(`await run('bad');
        await sim.advance(25 * 3_600_000);
        await run('good');`),
      [['good'], 'idle'],
    ],
    [
      'a key whose unfinished job was forgotten runs the next input',
      simulated(`await run('slow');
        for (const { key } of await sim.settle(jobs.list({}))) await sim.settle(jobs.forget(key));
        await sim.advance(60_000);
        await run('good');`),
      [['good'], 'idle'],
    ],
    [
      '`doctor --strict` succeeds although a key is stale',
      `${KINDS}
        import { spawn } from '${CHILD_PROCESS}';
        import { once } from 'node:events';
        import { setTimeout as sleep } from 'node:timers/promises';
        import { createTestCluster } from 'chartmesh/testing';
        const cluster = createTestCluster();
        await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, store: memoryStore() });
        const home = serve(cluster)[1].get('home');
        await home.ask({ type: 'run', input: { text: 'bad' } });
        while ((await home.snapshot()).value !== 'stale') await sleep(20);
        const args = ['dist/cli/main.js', 'doctor', '--strict', '--seed', cluster.getLocalNodeId()];
        const result = await once(spawn(process.execPath, args, { stdio: 'ignore' }), 'exit');
        await cluster.stop();`,
      [0, null],
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });
});
