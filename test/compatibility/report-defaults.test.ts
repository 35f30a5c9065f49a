/** Programs for 1.0.0 that cause one of today's new reports, and must keep their outcome. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.0.0';

const withActor = (handler: string, run: string) => `
import { createSimulation } from 'chartmesh/testing';
import { firstValueFrom, retry } from 'rxjs';
const sim = createSimulation({ seed: 1, nodes: 2 });
sim.start();
await sim.waitForConvergence();
const [caller, owner] = ['n1', 'n2'].map((name) => sim.node(name).cluster);
owner.actors.behaviors.register('work', ${handler});
const ref = await sim.settle(caller.actors.spawn('work', { on: owner.getLocalNodeId() }));
${run}`;

const THROWING = withActor(
  '({ token }) => { throw new TypeError(token); }',
  `const result = await sim.settle(ref.ask({ token: 'plum-4711' }).catch(({ cause }) => cause.message));`,
);

const ENDLESS = withActor(
  '() => new Promise(() => {})',
  `ref.send('start');
  await sim.advance(100);
  let result = 'running';
  owner.stop().then(() => (result = 'stopped'));
  await sim.advance(200);`,
);

const RETRYING = withActor(
  '() => {}',
  `await sim.settle(owner.stop());
  await sim.advance(100);
  const result = await firstValueFrom(ref.snapshots$.pipe(retry(50))).catch(({ reason }) => reason);`,
);

const PREFIXED_FILE = `
import { sqliteStore } from 'chartmesh/durable';
const result = ['./sqlite:shop.db', 'shop.db'].map((path) => sqliteStore('sqlite:shop.db') === sqliteStore(path));`;

describeRelease(OLD, 'programs that cause a new report', () => {
  test.each([
    ['the caller of a function with a bug receives the unredacted error', THROWING, 'plum-4711'],
    ['a stop does not wait for the endless handler of a sent message', ENDLESS, 'stopped'],
    ['50 retries of a lost actor fail without an advance of the clock', RETRYING, 'node_down'],
    [
      'sqliteStore reads the prefix `sqlite:` as part of the file name',
      PREFIXED_FILE,
      [true, false],
    ],
  ])('%s', (_, program, outcome) => {
    expect(resultsOf(OLD, program)).toEqual([outcome, outcome]);
  });
});
